// Package helm gives the operator the chart, so that a node's pod is specified only once.
package helm

import "embed"

// Chart holds dlog/values.yaml and dlog/templates.
//
//go:embed dlog/values.yaml all:dlog/templates
var Chart embed.FS
