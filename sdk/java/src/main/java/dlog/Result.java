package dlog;

import java.util.List;
import java.util.Map;

/**
 * The complete result of a statement.
 *
 * @param rows each row maps column names to JDBC's values, in column order, except that dates and times are java.time
 *     types, arrays are lists, and JSON is parsed with exact numbers
 * @param rowCount the number of rows that the statement returned, or else changed
 */
public record Result(List<String> columns, List<Map<String, Object>> rows, long rowCount) {
    /** Returns the only value, or throws {@link DLogException.Usage} unless there is one row with one column. */
    public Object scalar() {
        Errors.check(rows.size() == 1 && columns.size() == 1, "the result is not one row with one column");
        return rows.get(0).get(columns.get(0));
    }
}
