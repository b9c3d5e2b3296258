// Does what ../../shops/shop.py does, by OpenTelemetry's SDK for Go. It is in Jaeger's module, because Jaeger needs
// the same packages: they are fetched and compiled once.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlplog/otlploggrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlplog/otlploghttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetricgrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/log"
	"go.opentelemetry.io/otel/metric"
	sdklog "go.opentelemetry.io/otel/sdk/log"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

const items = 600

var background = context.Background()

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func at(microseconds int) time.Time {
	return time.Unix(must(strconv.ParseInt(os.Args[1], 10, 64)), int64(microseconds)*1000)
}

func exporters() (sdktrace.SpanExporter, sdkmetric.Exporter, sdklog.Exporter) {
	if os.Getenv("OTEL_EXPORTER_OTLP_PROTOCOL") == "grpc" {
		return must(otlptracegrpc.New(background)), must(otlpmetricgrpc.New(background)), must(otlploggrpc.New(background))
	}
	return must(otlptracehttp.New(background)), must(otlpmetrichttp.New(background)), must(otlploghttp.New(background))
}

// Returns the context of the checkout's span, and the id of each span by its name.
func sendSpans(exporter sdktrace.SpanExporter) (context.Context, map[string]string) {
	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter))
	tracer := provider.Tracer("shop", trace.WithInstrumentationVersion("1.2.3"))
	ids := map[string]string{}
	start := func(parent context.Context, name string, time int, options ...trace.SpanStartOption) trace.Span {
		_, span := tracer.Start(parent, name, append(options, trace.WithTimestamp(at(time)))...)
		ids[name] = span.SpanContext().SpanID().String()
		return span
	}
	cart := trace.NewSpanContext(trace.SpanContextConfig{
		TraceID: must(trace.TraceIDFromHex("0af7651916cd43dd8448eb211c80319c")),
		SpanID:  must(trace.SpanIDFromHex("00f067aa0ba902b7")),
	})
	root := start(background, "POST /checkout", 0, trace.WithSpanKind(trace.SpanKindServer),
		trace.WithLinks(trace.Link{SpanContext: cart, Attributes: []attribute.KeyValue{attribute.String("reason", "cart")}}),
		trace.WithAttributes(
			attribute.String("http.route", "/checkout"), attribute.Int("http.response.status_code", 500),
			attribute.Bool("is_retry", true), attribute.Float64("cart.total", 19.5),
			attribute.StringSlice("cart.items", []string{"tea", "käse"}), attribute.String("note", "say \"hi\"\n\\ 🛒")))
	root.AddEvent("retry", trace.WithTimestamp(at(10_000)), trace.WithAttributes(attribute.Int("attempt", 2)))
	root.SetStatus(codes.Error, "out of stock")
	inside := trace.ContextWithSpan(background, root)
	start(inside, "SELECT stock", 5_001, trace.WithSpanKind(trace.SpanKindClient)).End(trace.WithTimestamp(at(25_001)))
	for i := range items {
		text := attribute.String("item.text", strings.Repeat(fmt.Sprintf("%04d", i), 50))
		item := start(inside, fmt.Sprint("item ", i), i, trace.WithAttributes(attribute.Int("item.number", -i), text))
		item.SetStatus(codes.Ok, "")
		item.End(trace.WithTimestamp(at(i + 125)))
	}
	root.End(trace.WithTimestamp(at(250_500)))
	check(provider.Shutdown(background))
	return inside, ids
}

func sendMetrics(exporter sdkmetric.Exporter, inside context.Context) {
	view := sdkmetric.NewView(sdkmetric.Instrument{Name: "shop.payload"},
		sdkmetric.Stream{Aggregation: sdkmetric.AggregationBase2ExponentialHistogram{MaxSize: 160, MaxScale: 20}})
	provider := sdkmetric.NewMeterProvider(
		sdkmetric.WithReader(sdkmetric.NewPeriodicReader(exporter)), sdkmetric.WithView(view))
	meter := provider.Meter("shop", metric.WithInstrumentationVersion("1.2.3"))
	orders := must(meter.Int64Counter("shop.orders",
		metric.WithUnit("{order}"), metric.WithDescription("Orders that were placed.")))
	orders.Add(inside, 3, metric.WithAttributes(attribute.String("pay.method", "card")))
	orders.Add(background, 1, metric.WithAttributes(attribute.String("pay.method", "cash")))
	must(meter.Int64UpDownCounter("shop.carts")).Add(background, -2)
	must(meter.Float64Gauge("shop.queue.size", metric.WithUnit("By"))).Record(background, 1024.5)
	waits := must(meter.Float64Histogram("shop.checkout.duration",
		metric.WithUnit("s"), metric.WithExplicitBucketBoundaries(0.1, 1)))
	for _, seconds := range []float64{0.0625, 0.5, 0.5, 3} {
		waits.Record(background, seconds)
	}
	payloads := must(meter.Float64Histogram("shop.payload", metric.WithUnit("By")))
	for _, size := range []float64{1.5, 3, 3, 12} {
		payloads.Record(background, size)
	}
	check(provider.Shutdown(background))
}

func sendLogs(exporter sdklog.Exporter, inside context.Context) {
	provider := sdklog.NewLoggerProvider(sdklog.WithProcessor(sdklog.NewBatchProcessor(exporter)))
	logger := provider.Logger("shop", log.WithInstrumentationVersion("1.2.3"))
	var warning, refund log.Record
	warning.SetTimestamp(at(7_000))
	warning.SetSeverity(log.SeverityWarn)
	warning.SetSeverityText("Warning")
	warning.SetBody(log.StringValue("only 2 × käse left"))
	warning.AddAttributes(log.Int("stock.left", 2))
	logger.Emit(inside, warning)
	refund.SetTimestamp(at(8_000))
	refund.SetSeverity(log.SeverityInfo2)
	refund.SetEventName("shop.refund")
	refund.SetBody(log.MapValue(log.Int("order", 7), log.Slice("lines", log.StringValue("tea"))))
	logger.Emit(background, refund)
	check(provider.Shutdown(background))
}

func main() {
	spans, metrics, logs := exporters()
	inside, ids := sendSpans(spans)
	sendMetrics(metrics, inside)
	sendLogs(logs, inside)
	traceID := trace.SpanContextFromContext(inside).TraceID().String()
	check(json.NewEncoder(os.Stdout).Encode(map[string]any{"trace": traceID, "spans": ids}))
}
