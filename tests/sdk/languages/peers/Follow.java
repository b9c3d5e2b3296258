import dlog.*;
import java.time.Duration;
import java.util.Objects;

/** The Java side of subscriptions_test.py, which describes the arguments and the output. */
public class Follow {
    public static void main(String[] arguments) {
        var timeout = Duration.ofSeconds(Long.parseLong(arguments[3]));
        var builder = DLogClient.builder().address(arguments[0]).profile("").timeout(timeout);
        String from = arguments[2].isEmpty() ? null : arguments[2];
        try (var client = builder.connect()) {
            for (Change change : client.resumeSql(from, token -> System.out.println("idle " + token), arguments[1])) {
                System.out.println((change.deleted() ? "delete " : "upsert ") + change.row().get("n") + " "
                        + Objects.toString(change.token(), ""));
            }
        } catch (DLogException.CannotResume error) {
            System.out.println("gap");
        } catch (DLogException.Unavailable error) {
            System.out.println("unavailable");
        }
    }
}
