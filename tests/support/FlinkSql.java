// Runs scripts of Flink SQL in this JVM, as `sql-client.sh -f` does on a cluster. Each line of input names a script.
// Prints "started" when the script's INSERT is planned and submitted, and "done" when its job has ended.
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Scanner;
import java.util.regex.Pattern;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableEnvironment;

public class FlinkSql {
    static final Pattern SET = Pattern.compile("SET '(.*)' = '(.*)'");

    static void run(String script) throws Exception {
        var tables = TableEnvironment.create(EnvironmentSettings.inStreamingMode());
        tables.getConfig().set("parallelism.default", "1").set("rest.bind-address", "127.0.0.1");
        for (String part : script.replaceAll("(?m)^--.*", "").strip().split(";")) {
            String statement = part.strip();
            var setting = SET.matcher(statement);
            if (setting.matches()) {
                tables.getConfig().set(setting.group(1), setting.group(2));
                continue;
            }
            var result = tables.executeSql(statement);
            if (result.getJobClient().isPresent()) {
                System.out.println("started");
                result.await();
                System.out.println("done");
            }
        }
    }

    public static void main(String[] arguments) {
        try {
            for (var lines = new Scanner(System.in); lines.hasNextLine();) {
                run(Files.readString(Path.of(lines.nextLine())));
            }
        } catch (Exception error) {
            error.printStackTrace();
            System.exit(1);  // Flink's threads would keep the JVM alive.
        }
    }
}
