import java.util.HashMap;
import org.flywaydb.core.Flyway;

/** Runs Flyway as a library, like Spring Boot. Arguments: SETTING=VALUE... COMMAND... */
class RunFlyway {
    public static void main(String[] words) {
        var settings = new HashMap<String, String>();
        for (String word : words) {
            if (word.contains("=")) {
                String[] setting = word.split("=", 2);
                settings.put("flyway." + setting[0], setting[1]);
                continue;
            }
            Flyway flyway = Flyway.configure().configuration(settings).load();
            switch (word) {
                case "baseline" -> flyway.baseline();
                case "migrate" -> flyway.migrate();
                case "repair" -> flyway.repair();
                default -> throw new IllegalArgumentException(word);
            }
        }
    }
}
