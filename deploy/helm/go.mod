module dlog/helm

go 1.27.0
