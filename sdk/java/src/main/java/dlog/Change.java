package dlog;

import java.util.Map;

/**
 * A change of a subscribed query's result. {@code key} identifies the row that it replaces or deletes. {@code token}
 * resumes after this change if it is the last of a batch, and is otherwise null.
 */
public record Change(String key, boolean deleted, Map<String, Object> row, String token) {}
