package dlog;

import java.util.Map;

/** A change of a subscribed query's result. {@code key} identifies the row that it replaces or deletes. */
public record Change(String key, boolean deleted, Map<String, Object> row) {}
