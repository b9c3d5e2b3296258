// The first steps of Liquibase. The arguments are the server's JDBC address and the folder of the changelog.

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.Map;
import liquibase.Scope;
import liquibase.command.CommandScope;
import liquibase.resource.DirectoryResourceAccessor;
import liquibase.ui.LoggerUIService;

public class LiquibaseSteps {
    static String address;

    static CommandScope command(String name) throws Exception {
        return new CommandScope(name).addArgumentValue("url", address).setOutput(System.err)
            .addArgumentValue("changelogFile", "changelog.yaml").addArgumentValue("showSummary", "OFF");
    }

    static void show(String query) throws SQLException {
        try (var connection = DriverManager.getConnection(address);
             var rows = connection.createStatement().executeQuery(query)) {
            while (rows.next()) System.out.println(rows.getString(1));
        }
    }

    static void steps() throws Exception {
        var history = "select concat_ws(' ', id, exectype, tag) from databasechangelog order by orderexecuted";
        command("updateCount").addArgumentValue("count", 2).execute();
        // Tags and rollbacks change rows of the history, which has no primary key.
        command("tag").addArgumentValue("tag", "first").execute();
        command("update").execute();
        command("update").execute();
        show(history);
        show("select concat_ws(' ', id, name, company_id) from person");

        // What Liquibase finds in the catalog.
        var found = Path.of("found.postgresql.sql").toAbsolutePath();
        command("generateChangelog").addArgumentValue("changelogFile", found.toString()).execute();
        Files.readAllLines(found).stream().filter(line -> !line.startsWith("--")).sorted().distinct()
            .forEach(System.out::println);

        command("rollback").addArgumentValue("tag", "first").execute();
        show(history);
        command("dropAll").execute();
        show("select count(*) from information_schema.tables where table_schema = 'public'");
        System.out.println("done");
    }

    public static void main(String[] arguments) throws Exception {
        address = arguments[0];
        System.setProperty("liquibase.analytics.enabled", "false");
        var files = new DirectoryResourceAccessor(new File(arguments[1]));
        Scope.child(Map.of("resourceAccessor", files, "ui", new LoggerUIService()), LiquibaseSteps::steps);
    }
}
