// The URL that `gwctl dashboard` prints has the login code in its fragment. Submit it once and remove it from the history.
"use strict";

const code = location.hash.slice(1);
if (/^[0-9a-f]{64}$/.test(code)) {
  history.replaceState(null, "", "/ui/");
  document.querySelector("#code").value = code;
  document.querySelector("form").submit();
}
