package dlog;

import com.fasterxml.jackson.core.io.NumberOutput;
import java.math.BigDecimal;
import java.time.*;
import java.time.format.DateTimeFormatter;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** An RDF term in N-Triples syntax, such as {@code <user:1>} or {@code "chat"@fr}. */
public record Term(String text) {
    private static final String XSD = "http://www.w3.org/2001/XMLSchema#";
    private static final Pattern UNSAFE = Pattern.compile("[\\x00-\\x20<>\"{}|^`\\\\]");
    private static final Pattern ESCAPE = Pattern.compile("\\\\(.)");
    private static final Pattern LITERAL = Pattern.compile("(?s)\"(.*)\"(?:\\^\\^<" + Pattern.quote(XSD) + "(\\w+)>)?");

    /** Returns a reference to an entity. Characters that an IRI cannot contain are percent-encoded. */
    public static Term entity(String name) {
        return new Term("<" + UNSAFE.matcher(name).replaceAll(c -> "%%%02X".formatted((int) c.group().charAt(0)))
                + ">");
    }

    /** Casts as in XPath Functions and Operators 3.1 §19.1.2.2, like the node. */
    private static String doubleText(double value) {
        if (!Double.isFinite(value)) return Double.isNaN(value) ? "NaN" : value > 0 ? "INF" : "-INF";
        if (value == 0) return 1 / value < 0 ? "-0" : "0";
        // Before Java 19, Double.toString does not always give the shortest digits.
        var number = new BigDecimal(NumberOutput.toString(value, true)).stripTrailingZeros();
        if (Math.abs(value) >= 1e-6 && Math.abs(value) < 1e6) return number.toPlainString();
        int exponent = number.precision() - number.scale() - 1;
        String mantissa = number.movePointLeft(exponent).toPlainString();
        return mantissa + (mantissa.contains(".") ? "E" : ".0E") + exponent;
    }

    private static String typed(Object text, String kind) { return "\"" + text + "\"^^<" + XSD + kind + ">"; }

    static String encode(Object value) {
        if (value instanceof Term term) return term.text;
        if (value instanceof String text) {
            return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n").replace("\r", "\\r")
                    + '"';
        }
        if (value instanceof Boolean) return typed(value, "boolean");
        if (Encoding.isInteger(value)) return typed(value, "integer");
        if (value instanceof Double number) return typed(doubleText(number), "double");
        if (value instanceof BigDecimal number) return typed(number.toPlainString(), "decimal");
        if (value instanceof LocalDate) return typed(value, "date");
        if (value instanceof Instant time) return encode(time.atOffset(ZoneOffset.UTC));
        if (value instanceof OffsetDateTime time) {
            return typed(DateTimeFormatter.ISO_OFFSET_DATE_TIME.format(time), "dateTime");
        }
        throw new DLogException.Usage("a fact cannot have the value " + value);
    }

    /** Returns a Java value only if it encodes to the same term, so that any fact that is read can be removed. */
    static Object decode(String term) {
        Matcher match = LITERAL.matcher(term);
        try {
            Object value = !match.matches() ? null : parse(match.group(1), Objects.toString(match.group(2), ""));
            return value != null && encode(value).equals(term) ? value : new Term(term);
        } catch (NumberFormatException | DateTimeException error) {
            return new Term(term);
        }
    }

    private static Object parse(String text, String kind) {
        return switch (kind) {
            case "" -> ESCAPE.matcher(text).replaceAll(
                    c -> Matcher.quoteReplacement(c.group(1).replace('n', '\n').replace('r', '\r')));
            case "boolean" -> Boolean.valueOf(text);
            case "integer" -> Long.valueOf(text);
            case "double" -> Double.valueOf(text.replace("INF", "Infinity"));
            case "decimal" -> text.matches("[-0-9.]+") ? new BigDecimal(text) : null;
            case "date" -> LocalDate.parse(text);
            case "dateTime" -> OffsetDateTime.parse(text);
            default -> null;
        };
    }
}
