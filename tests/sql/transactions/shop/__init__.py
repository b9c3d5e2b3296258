"""The shop: a system test of SQL transactions on a cluster of real nodes. See ../README.md."""
