module dlog/helm

go 1.26.0
