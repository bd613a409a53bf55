#!/bin/sh
# Drops all packets between two machines of kind, also those of their pods: cut-kind.sh --insert|--delete <machine> <machine>
set -eu
drop() {
  sender=$(docker exec "$3" cat /sys/class/net/eth0/address)
  docker exec "$2" iptables --table raw "$1" PREROUTING --match mac --mac-source "$sender" --jump DROP
}
drop "$1" "$2" "$3"
drop "$1" "$3" "$2"
