# The settings of this node. Everything that is not set has a default that works.
# docs/reference/settings.md explains all of them, and `tholosd --config THIS_FILE --settings` prints
# what is in force.

cluster_name: tholos
data_directory: /var/lib/tholos

# As it is, this is a cluster of one node that only this machine reaches. For several machines give
# each its own address, and all of them the same seeds, and close them (docs/guides/security.md), or say that
# the network keeps strangers out.
listen: 127.0.0.1
#listen: 10.0.0.1
#seeds: [10.0.0.1, 10.0.0.2, 10.0.0.3]
#certificates: /etc/tholos/certificates
#authenticator: password
#authorizer: roles
#open_network: true
#http_listen: 10.0.0.1

# What the process takes under load. Not set: a quarter of the machine, or three quarters of its
# container.
#memory: 8GiB
