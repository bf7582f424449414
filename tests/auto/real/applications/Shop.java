import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.jdbc.core.JdbcTemplate;

/** Spring Boot itself reads the variables SPRING_DATASOURCE_*. */
@EnableAutoConfiguration
public class Shop {
    public static void main(String[] arguments) {
        try (var context = SpringApplication.run(Shop.class, arguments)) {
            var database = context.getBean(JdbcTemplate.class);
            System.out.println(database.queryForObject("SELECT upper('welcome')", String.class));
        }
    }
}
