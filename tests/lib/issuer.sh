# shellcheck shell=bash
# A JWT issuer for end-to-end tests: signing keys, their JWKS, and tokens with any claims.
#
#   issuer_key NAME            makes NAME.pem, with kid NAME
#   issuer_jwks NAME…          prints the document with those keys
#   issuer_token NAME CLAIMS [HEADER]   prints a token; CLAIMS as '"sub":"ann"'
base64url() { base64 -w 0 | tr '+/' '-_' | tr -d '='; }
issuer_key() { openssl genrsa -out "$1.pem" 2048 2>/dev/null; }
issuer_jwks() {
    local name comma=
    printf '{"keys":['
    for name; do
        printf '%s{"kty":"RSA","alg":"RS256","kid":"%s","e":"AQAB","n":"%s"}' "$comma" "$name" \
            "$(openssl rsa -in "$name.pem" -noout -modulus 2>/dev/null | sed 's/.*=//' | tr -d '\n' | basenc --base16 -d | base64url)"
        comma=,
    done
    printf ']}\n'
}
issuer_token() {
    local head=${3:-} body
    [ -n "$head" ] || head="{\"alg\":\"RS256\",\"kid\":\"$1\"}"
    head=$(printf %s "$head" | base64url)
    body=$(printf '{%s}' "$2" | base64url)
    printf '%s.%s.%s' "$head" "$body" "$(printf %s "$head.$body" | openssl dgst -sha256 -sign "$1.pem" -binary | base64url)"
}
