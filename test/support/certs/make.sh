#!/bin/sh
# Makes the certificates of the tests: an authority, a server (localhost, 127.0.0.1, ::1, and the name broker.test), the same
# server with a certificate that has expired and with one of another authority, and a client. Valid for 100 years; they guard nothing.
set -eu
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cat > "$work/ca.cnf" <<END
[ca]
default_ca = own
[own]
database = $work/index.txt
new_certs_dir = $work
rand_serial = yes
default_md = sha256
policy = any
[any]
commonName = supplied
END
authority() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 36500 -subj "/CN=$2" \
    -addext "keyUsage=critical,keyCertSign" -keyout "$work/$1.key" -out "$1.pem" 2>/dev/null
}
signed() { # name, authority, common name, alternative names, the year until which it is valid
  openssl req -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj "/CN=$3" -keyout "$1.key" -out "$work/csr" 2>/dev/null
  printf 'subjectAltName=%s\n' "$4" > "$work/extensions"
  : > "$work/index.txt"
  openssl ca -batch -notext -config "$work/ca.cnf" -cert "$2.pem" -keyfile "$work/$2.key" -in "$work/csr" -out "$1.pem" \
    -extfile "$work/extensions" -startdate 20200101000000Z -enddate "${5}0101000000Z" 2>/dev/null
}
server="DNS:localhost,IP:127.0.0.1,IP:::1,DNS:broker.test"
authority ca "Danube test authority"
authority other-ca "Another authority"
signed server ca localhost "$server" 2120
signed expired ca localhost "$server" 2021
signed other-server other-ca localhost "$server" 2120
signed client ca "test client" "DNS:client.test" 2120
