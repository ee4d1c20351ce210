#!/bin/bash
# etcd 3.5.30 answers /version with two fields, and etcd3-py 0.1.6 takes no third.
. "$(dirname "$0")/group.sh"
group g raft --nodes 1 --port $port
[ "$(curl -s "http://127.0.0.1:$port/version")" = '{"etcdserver":"3.5.30","etcdcluster":"3.5.0"}' ]
