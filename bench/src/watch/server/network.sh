# Gives the test machine an outside, where world.mjs runs, and an authority that visitors trust. Nothing leaves the machine.
ip netns add outside
ip link add eth0 type veth peer eth0 netns outside
ip address add 192.0.2.1/24 dev eth0
ip link set eth0 up
ip -n outside -batch - <<'IP'
link set lo up
address add 192.0.2.2/24 dev eth0
link set eth0 up
route add default via 192.0.2.1
IP
ip route add default via 192.0.2.2
echo 'nameserver 192.0.2.2' >/etc/resolv.conf
echo '192.0.2.1 shop.example' >>/etc/hosts
mkdir /etc/ssl/shop
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj /CN=authority \
  -keyout /etc/ssl/shop/ca.key -out /etc/ssl/shop/ca.pem
