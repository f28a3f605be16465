#!/bin/sh
# Creates the files that shop.yaml needs, to try it on one machine. Do not use these keys in production.
#
#     shop.sh DIRECTORY
#
#   shop.yaml                   a copy, because it refers to the files next to it
#   certs/shop.pem, .key        for shop.example and www.shop.example, signed by certs/ca.pem
#   certs/checkout.pem, .key    for checkout.internal, signed by certs/internal-ca.pem
#   jwks.json                   the public key of the sample token issuer
#   customer.jwt                a token for customer-1, valid for one day
#   partner.key                 the API key of the Consumer `mobile`
#   variables                   NAME=VALUE lines for the variables of shop.yaml that this script sets
set -eu
[ $# -eq 1 ] || { echo "usage: shop.sh DIRECTORY" >&2; exit 2; }
here=$(cd "$(dirname "$0")" && pwd)
umask 077
mkdir -p "$1/certs"
cp "$here/shop.yaml" "$1/shop.yaml"
cd "$1"

authority() { # FILE NAME
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -subj "/CN=$2" \
        -addext 'keyUsage=critical,keyCertSign' -keyout "$1.key" -out "$1.pem" 2>/dev/null
}
certificate() { # FILE AUTHORITY NAME…
    file=$1 authority=$2 names=
    shift 2
    for name in "$@"; do names=$names${names:+,}DNS:$name; done
    openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -keyout "$file.key" \
        -out "$file.csr" 2>/dev/null
    printf 'subjectAltName=%s\nbasicConstraints=CA:FALSE\n' "$names" >"$file.ext"
    openssl x509 -req -in "$file.csr" -CA "$authority.pem" -CAkey "$authority.key" -set_serial 0x"$(openssl rand -hex 16)" \
        -days 365 -extfile "$file.ext" -out "$file.pem" 2>/dev/null
    rm "$file.csr" "$file.ext"
}
base64url() { openssl base64 -A | tr '+/' '-_' | tr -d =; }

authority certs/ca 'Sample authority of the shop'
authority certs/internal-ca 'Sample authority inside'
certificate certs/shop certs/ca shop.example www.shop.example
certificate certs/checkout certs/internal-ca checkout.internal

# Ed25519 (RFC 8037): the last 32 bytes of the public key's DER are the key, and signatures already have the JWT format.
openssl genpkey -algorithm ed25519 -out issuer.key
public=$(openssl pkey -in issuer.key -pubout -outform DER | tail -c 32 | base64url)
printf '{"keys":[{"kty":"OKP","crv":"Ed25519","use":"sig","alg":"EdDSA","kid":"sample","x":"%s"}]}\n' "$public" >jwks.json
now=$(date +%s)
printf '%s.%s' "$(printf '{"alg":"EdDSA","kid":"sample"}' | base64url)" \
    "$(printf '{"iss":"https://id.shop.example","aud":"shop","sub":"customer-1","iat":%d,"exp":%d}' "$now" $((now + 86400)) |
        base64url)" >signed
signature=$(openssl pkeyutl -sign -inkey issuer.key -rawin -in signed | base64url)
printf '%s.%s\n' "$(cat signed)" "$signature" >customer.jwt
rm signed

key=$(openssl rand -hex 24)
echo "$key" >partner.key
{
    echo "GW_MOBILE_SHA256=$(printf %s "$key" | openssl sha256 -r | cut -d' ' -f1)"
    echo "GW_WEBHOOK_SECRET=$(openssl rand -hex 24)"
    echo "GW_CHECKOUT=127.0.0.1" # where the demo has its upstreams
    echo "GW_RAFT_PROFILE=lan"
} >variables
