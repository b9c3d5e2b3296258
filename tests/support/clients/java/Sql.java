import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.Statement;
import java.util.StringJoiner;

/** Asks a table by JDBC, as tools do. Arguments: the port and the table, which has a BIGINT and a TEXT. */
public class Sql {
    static String values(ResultSet rows, int column) throws Exception {
        StringJoiner joined = new StringJoiner(",");
        while (rows.next()) joined.add(rows.getString(column));
        return joined.toString();
    }

    public static void main(String[] arguments) throws Exception {
        String url = "jdbc:postgresql://127.0.0.1:" + arguments[0] + "/dlog";
        String table = arguments[1];
        try (Connection connection = DriverManager.getConnection(url, "ann", "")) {
            DatabaseMetaData metadata = connection.getMetaData();
            System.out.println("product " + metadata.getDatabaseProductName());
            System.out.println("schemas " + values(metadata.getSchemas(), 1));
            System.out.println("tables " + values(metadata.getTables(null, "public", table, null), 3));
            System.out.println("columns " + values(metadata.getColumns(null, "public", table, "%"), 6));
            System.out.println("keys " + values(metadata.getPrimaryKeys(null, "public", table), 4));
            System.out.println("indexes " + values(metadata.getIndexInfo(null, "public", table, false, false), 6));

            // From the sixth time on the driver asks for binary values.
            PreparedStatement statement =
                connection.prepareStatement("SELECT action, user_id FROM " + table + " WHERE user_id > ? ORDER BY 2");
            String last = "";
            for (int time = 0; time < 8; ++time) {
                statement.setLong(1, 1);
                last = values(statement.executeQuery(), 2);
            }
            System.out.println("prepared " + last);

            connection.setAutoCommit(false);
            Statement reader = connection.createStatement();
            reader.setFetchSize(100);
            ResultSet rows = reader.executeQuery("SELECT * FROM range(1000)");
            int count = 0;
            while (rows.next()) count += 1;
            System.out.println("fetched " + count);
            connection.commit();
        }
    }
}
