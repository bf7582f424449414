import com.mongodb.client.MongoClients;
import org.bson.Document;

/** Sends `ping` to the URL in its argument, and ends with an exception if that fails. */
public class Ping {
    public static void main(String[] arguments) {
        try (var client = MongoClients.create(arguments[0])) {
            client.getDatabase("admin").runCommand(new Document("ping", 1));
        }
    }
}
