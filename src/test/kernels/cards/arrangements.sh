# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Defines the network setups that cards.sh tests, and is sourced by that script. The load balancer is a qemu guest between clients and
# backends. An "arrangement" is one setup of its NICs and of the devices on top of them, such as VLANs and bonds.
#
# Each "arrangement" line below has a name, a description, and some of these options:
#
#   clients=DEVICE backends=DEVICE   the load balancer's device towards the clients, and towards the backends. DEVICE is a NIC from
#                                    CARDS, or is stacked on NICs: vlan:CARD, bridge:CARD, macvlan:CARD or bond:CARD+CARD
#   listen=DEVICE                    the device on which Weir listens, if it is not the clients' device
#   beside=CARD                      an additional NIC with the same listeners
#   return=CARD                      replies to clients leave through this NIC, which has no listener
#   wire=finished                    client packets have complete checksums and fit the MTU, as on a physical link (default)
#       =merged                      checksums are complete, but GRO on the host merges TCP segments before the guest receives them
#       =unfinished                  checksums and segmentation are left to offloading, as between two guests on the same host
#   address=any                      the listener has no :address
#   target=link-local                the target has a link-local address (IPv6 only)
#   forward=drop                     the load balancer's firewall drops all forwarded packets
#   mode=full-nat                    the proxies' :mode
#   name=NAME                        the listeners have an SNI route for NAME, and clients begin with a ClientHello for it
#   expect=silence                   client frames for another host are flooded to a promiscuous NIC, and must get no reply
#         =routing                   clients connect directly to the backend on the listener's port, and Weir must not interfere

# Maps each NIC of the load balancer to its qemu device. The guest uses the same NIC names. Names that differ only in a final 1, 2 or 3 are
# NICs of the same model.
# shellcheck disable=SC2034,SC2054 # used by lab.sh; the commas are qemu syntax
CARDS=(
    virtio1=virtio-net-pci virtio2=virtio-net-pci virtio3=virtio-net-pci
    queues1=virtio-net-pci,mq=on,vectors=10 queues2=virtio-net-pci,mq=on,vectors=10 # a queue for each processor
    plain1=virtio-net-pci,ctrl_guest_offloads=off plain2=virtio-net-pci,ctrl_guest_offloads=off # refuses native XDP
    e1000e1=e1000e e1000e2=e1000e
    vmxnet1=vmxnet3 vmxnet2=vmxnet3
    e1000=e1000 rtl8139=rtl8139)

ARRANGEMENTS=()
declare -A DESCRIPTIONS OPTIONS
arrangement() { # NAME SENTENCE OPTION...
    ARRANGEMENTS+=("$1")
    # shellcheck disable=SC2034 # used by the other scripts
    DESCRIPTIONS[$1]=$2 OPTIONS[$1]="${*:3}"
}

arrangement virtio 'two virtio cards with one queue' clients=virtio1 backends=virtio2
arrangement queues 'two virtio cards with four queues' clients=queues1 backends=queues2
arrangement plain 'two virtio cards that refuse native XDP' clients=plain1 backends=plain2
arrangement e1000e 'two e1000e cards' clients=e1000e1 backends=e1000e2
arrangement vmxnet3 'two vmxnet3 cards' clients=vmxnet1 backends=vmxnet2
arrangement e1000 'an e1000 and an rtl8139 card' clients=e1000 backends=rtl8139
arrangement one-card 'clients and backends by one card' clients=e1000e1 backends=e1000e1
arrangement full-nat '... in full NAT, on a host that forwards nothing' clients=e1000e1 backends=e1000e1 mode=full-nat forward=drop
arrangement full-nat-virtio '... by a card with native XDP' clients=virtio1 backends=virtio1 mode=full-nat forward=drop
arrangement full-nat-merged '... whose host merges segments' clients=virtio1 backends=virtio1 mode=full-nat forward=drop wire=merged

arrangement clients-vlan 'clients behind a VLAN device' clients=vlan:virtio1 backends=virtio2
arrangement untagged-vlan '... whose card takes tags off' clients=vlan:vmxnet1 backends=vmxnet2
arrangement bond-vlan '... on a bond of such cards' clients=vlan:bond:vmxnet1+vmxnet2 backends=virtio2
arrangement backend-vlan 'a backend behind a VLAN device' clients=virtio1 backends=vlan:virtio2
arrangement clients-bridge 'clients behind a bridge' clients=bridge:virtio1 backends=virtio2
arrangement clients-bond 'clients behind a bond' clients=bond:virtio1+virtio3 backends=virtio2
arrangement backend-bond 'a backend behind a bond' clients=virtio1 backends=bond:virtio2+virtio3
arrangement clients-macvlan 'clients behind a macvlan' clients=macvlan:virtio1 backends=virtio2

arrangement native-beside 'clients of a virtio card, where weir also listens on an e1000e' clients=virtio1 backends=virtio2 beside=e1000e1
arrangement generic-beside 'clients of an e1000e, where weir also listens on a virtio card' clients=e1000e1 backends=virtio2 beside=virtio1
arrangement generic-native 'clients behind an e1000e, a backend behind a virtio card' clients=e1000e1 backends=virtio2
arrangement native-generic 'clients behind a virtio card, a backend behind an e1000e' clients=virtio1 backends=e1000e1
arrangement link-local 'a target with a link-local IPv6 address' clients=virtio1 backends=virtio2 target=link-local
arrangement return 'answers leave by a card on which nobody listens' clients=virtio1 backends=virtio2 return=virtio3

arrangement unfinished 'clients that are guests of the same host' clients=virtio1 backends=virtio2 wire=unfinished
arrangement unfinished-vlan '... behind a VLAN device' clients=vlan:virtio1 backends=virtio2 wire=unfinished
arrangement merged 'a host that merges segments before its guest' clients=virtio1 backends=virtio2 wire=merged
arrangement merged-vlan '... behind a VLAN device' clients=vlan:virtio1 backends=virtio2 wire=merged
arrangement jumbo 'an MTU of 9000 on both sides' clients=virtio1 backends=virtio2 clients-mtu=9000 backends-mtu=9000
arrangement jumbo-clients 'an MTU of 9000 on the side of the clients' clients=virtio1 backends=virtio2 clients-mtu=9000
arrangement jumbo-backends 'an MTU of 9000 on the side of the backends' clients=virtio1 backends=virtio2 backends-mtu=9000

arrangement sni 'listeners with SNI routes' clients=virtio1 backends=virtio2 name=a.test
arrangement sni-unfinished '... whose clients are guests of the same host' clients=virtio1 backends=virtio2 wire=unfinished name=a.test
arrangement sni-bond-vlan '... on a bond, with VLANs on both sides' clients=vlan:bond:vmxnet1+vmxnet2 listen=bond0 backends=vlan:virtio2 \
    name=a.test

arrangement firewall 'a firewall that forwards nothing' clients=virtio1 backends=virtio2 forward=drop
arrangement any-bond 'a listener without an address on a bond' clients=bond:virtio1+virtio3 backends=virtio2 address=any
arrangement any-vlan 'a listener without an address, and others in a VLAN on its card' clients=vlan:virtio1 listen=virtio1 backends=virtio2 \
    address=any expect=routing
arrangement flooded "frames for another host's MAC" clients=virtio1 backends=virtio2 expect=silence
