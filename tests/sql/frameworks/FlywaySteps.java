// The first steps of Flyway. The arguments are the server's JDBC address and the folder of the migrations.

import java.sql.DriverManager;
import java.sql.SQLException;
import org.flywaydb.core.Flyway;
import org.flywaydb.core.api.FlywayException;

public class FlywaySteps {
    static Flyway upTo(String version, String[] arguments) {
        return Flyway.configure().dataSource(arguments[0], null, null).locations("filesystem:" + arguments[1])
            .target(version).cleanDisabled(false).load();
    }

    static void show(String address, String query) throws SQLException {
        try (var connection = DriverManager.getConnection(address);
             var rows = connection.createStatement().executeQuery(query)) {
            while (rows.next()) System.out.println(rows.getString(1));
        }
    }

    public static void main(String[] arguments) throws SQLException {
        var tables = "select table_name from information_schema.tables where table_schema = 'public' order by 1";
        for (var version : new String[] {"1", "2", "2"}) {
            System.out.println("migrations: " + upTo(version, arguments).migrate().migrationsExecuted);
        }
        System.out.println("valid: " + upTo("2", arguments).validateWithResult().validationSuccessful);
        var flyway = upTo("3", arguments);
        try {
            flyway.migrate();
        } catch (FlywayException error) {
            Throwable cause = error;
            while (cause.getCause() != null) cause = cause.getCause();
            System.out.println("refused: " + ((SQLException) cause).getSQLState());
        }
        for (var migration : flyway.info().all()) {
            System.out.println(migration.getVersion() + " " + migration.getState());
        }
        show(arguments[0], "select concat_ws(' ', name, city) from person p left join address on person_id = p.id");
        show(arguments[0], tables);
        flyway.repair();
        flyway.clean();
        System.out.println("cleaned");
        show(arguments[0], tables);
        System.out.println("done");
    }
}
