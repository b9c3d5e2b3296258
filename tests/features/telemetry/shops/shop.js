// Does what shop.py does, by OpenTelemetry's SDK for JavaScript. Its exporters send JSON.
const api = require("@opentelemetry/api");
const { OTLPLogExporter } = require("@opentelemetry/exporter-logs-otlp-http");
const { OTLPMetricExporter } = require("@opentelemetry/exporter-metrics-otlp-http");
const { OTLPTraceExporter } = require("@opentelemetry/exporter-trace-otlp-http");
const { defaultResource, detectResources, envDetector } = require("@opentelemetry/resources");
const { BatchLogRecordProcessor, LoggerProvider } = require("@opentelemetry/sdk-logs");
const { AggregationType, MeterProvider, PeriodicExportingMetricReader } = require("@opentelemetry/sdk-metrics");
const { BatchSpanProcessor, TracerProvider } = require("@opentelemetry/sdk-trace");

const ITEMS = 600;
const resource = defaultResource().merge(detectResources({ detectors: [envDetector] }));
const at = (microseconds) => [Number(process.argv[2]), microseconds * 1000];

async function sendSpans() {
  const spanProcessors = [new BatchSpanProcessor({ exporter: new OTLPTraceExporter() })];
  const provider = new TracerProvider({ resource, spanProcessors });
  const tracer = provider.getTracer("shop", "1.2.3");
  const attributes = {
    "http.route": "/checkout",
    "http.response.status_code": 500,
    is_retry: true,
    "cart.total": 19.5,
    "cart.items": ["tea", "käse"],
    note: 'say "hi"\n\\ 🛒',
  };
  const cart = { traceId: "0af7651916cd43dd8448eb211c80319c", spanId: "00f067aa0ba902b7", traceFlags: 0 };
  const links = [{ context: cart, attributes: { reason: "cart" } }];
  const root = tracer.startSpan("POST /checkout", { kind: api.SpanKind.SERVER, attributes, links, startTime: at(0) });
  root.addEvent("retry", { attempt: 2 }, at(10_000));
  root.setStatus({ code: api.SpanStatusCode.ERROR, message: "out of stock" });
  const inside = api.trace.setSpan(api.ROOT_CONTEXT, root);
  const query = tracer.startSpan("SELECT stock", { kind: api.SpanKind.CLIENT, startTime: at(5_001) }, inside);
  query.end(at(25_001));
  const spans = [root, query];
  for (let i = 0; i < ITEMS; i++) {
    const attributes = { "item.number": -i, "item.text": String(i).padStart(4, "0").repeat(50) };
    const item = tracer.startSpan(`item ${i}`, { attributes, startTime: at(i) }, inside);
    item.setStatus({ code: api.SpanStatusCode.OK });
    item.end(at(i + 125));
    spans.push(item);
  }
  root.end(at(250_500));
  await provider.shutdown();
  return spans;
}

async function sendMetrics(inside) {
  const reader = new PeriodicExportingMetricReader({ exporter: new OTLPMetricExporter() });
  const view = { instrumentName: "shop.payload", aggregation: { type: AggregationType.EXPONENTIAL_HISTOGRAM } };
  const provider = new MeterProvider({ resource, readers: [reader], views: [view] });
  const meter = provider.getMeter("shop", "1.2.3");
  const orders = meter.createCounter("shop.orders", { unit: "{order}", description: "Orders that were placed." });
  orders.add(3, { "pay.method": "card" }, inside);
  orders.add(1, { "pay.method": "cash" });
  meter.createUpDownCounter("shop.carts").add(-2);
  meter.createGauge("shop.queue.size", { unit: "By" }).record(1024.5);
  const advice = { explicitBucketBoundaries: [0.1, 1] };
  const waits = meter.createHistogram("shop.checkout.duration", { unit: "s", advice });
  for (const seconds of [0.0625, 0.5, 0.5, 3]) waits.record(seconds);
  const payloads = meter.createHistogram("shop.payload", { unit: "By" });
  for (const size of [1.5, 3, 3, 12]) payloads.record(size);
  await provider.shutdown();
}

async function sendLogs(inside) {
  const processors = [new BatchLogRecordProcessor({ exporter: new OTLPLogExporter() })];
  const provider = new LoggerProvider({ resource, processors });
  const logger = provider.getLogger("shop", "1.2.3");
  logger.emit({
    timestamp: at(7_000),
    context: inside,
    severityNumber: api.SeverityNumber.WARN,
    severityText: "Warning",
    body: "only 2 × käse left",
    attributes: { "stock.left": 2 },
  });
  logger.emit({
    timestamp: at(8_000),
    severityNumber: api.SeverityNumber.INFO2,
    eventName: "shop.refund",
    body: { order: 7, lines: ["tea"] },
  });
  await provider.shutdown();
}

async function main() {
  api.diag.setLogger(new api.DiagConsoleLogger(), api.DiagLogLevel.WARN);
  const spans = await sendSpans();
  const inside = api.trace.setSpan(api.ROOT_CONTEXT, spans[0]);
  await sendMetrics(inside);
  await sendLogs(inside);
  const ids = Object.fromEntries(spans.map((span) => [span.name, span.spanContext().spanId]));
  console.log(JSON.stringify({ trace: spans[0].spanContext().traceId, spans: ids }));
}

main();
