import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Date;
import java.util.Objects;
import xtdb.api.IXtdb;
import xtdb.api.XtdbDocument;
import xtdb.api.tx.Transaction;

/**
 * An XTDB node in memory. Each line of input is a command, with times in seconds, and gets one line of output.
 *
 * <pre>
 * put ID VALUE FROM TO; delete ID - FROM TO; ...   one transaction; prints its number
 * get ID VALID_TIME TRANSACTION                    prints the value, or "-"
 * </pre>
 */
class ValidTime {
    static Date time(String seconds) { return new Date(Long.parseLong(seconds) * 1000); }

    public static void main(String[] arguments) throws Exception {
        try (IXtdb node = IXtdb.startNode()) {
            var input = new BufferedReader(new InputStreamReader(System.in));
            for (String line; (line = input.readLine()) != null; ) {
                String[] words = line.split(" ");
                if (words[0].equals("get")) {
                    var asOf = xtdb.api.TransactionInstant.factory(Long.parseLong(words[3]));
                    var found = node.db(new xtdb.api.DBBasis(time(words[2]), asOf)).entity(words[1]);
                    System.out.println(found == null ? "-" : Objects.toString(found.get("value")));
                    continue;
                }
                var transaction = Transaction.builder();
                for (String operation : line.split("; ")) {
                    words = operation.split(" ");
                    var document = XtdbDocument.builder(words[1]).put("value", words[2]).build();
                    if (words[0].equals("put")) transaction.put(document, time(words[3]), time(words[4]));
                    else transaction.delete(words[1], time(words[3]), time(words[4]));
                }
                System.out.println(node.awaitTx(node.submitTx(transaction.build()), null).getId());
            }
        }
    }
}
