# shellcheck shell=bash
# Creates certificates in $dir with openssl. Source it after cluster.sh.
#
#   certificate NAME ALT [TYPE] [OPTION…]  writes a self-signed NAME.pem and NAME.key, valid for 30 days by default;
#                                          ALT is the subjectAltName; TYPE is ec or, for example, rsa:2048
#   signed NAME BY ALT [OPTION…]           the same, signed by BY
certificate() {
    local file=$1 alt=$2 type=${3:-ec}
    shift $(($# < 3 ? 2 : 3))
    set -- -days 30 "$@"
    [ "$type" = ec ] && set -- -pkeyopt ec_paramgen_curve:P-256 "$@"
    openssl req -x509 -newkey "$type" -nodes -keyout "$dir/$file.key" -out "$dir/$file.pem" -subj "/CN=$file" \
        -addext "subjectAltName=$alt" "$@" 2>/dev/null
}

signed() {
    local file=$1 by=$2 alt=$3
    shift 3
    openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$dir/$file.key" -out "$dir/$file.csr" \
        -subj "/CN=$file" 2>/dev/null &&
        openssl x509 -req -in "$dir/$file.csr" -CA "$dir/$by.pem" -CAkey "$dir/$by.key" -CAcreateserial -days 30 \
            -extfile <(echo "subjectAltName=$alt") -out "$dir/$file.pem" "$@" 2>/dev/null
}
