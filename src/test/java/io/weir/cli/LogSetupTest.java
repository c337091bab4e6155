package io.weir.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.Run;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** Tests the logging setup. Each test starts a new JVM, because Logback is configured only once per process. */
class LogSetupTest {

    private static final String CUSTOM_CONFIG = """
            <configuration>
              <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
                <encoder><pattern>own %msg%n%nopex</pattern></encoder>
              </appender>
              <root level="ERROR"><appender-ref ref="out"/></root>
            </configuration>
            """;

    @TempDir
    private Path directory;

    @Test
    void weir_logs_at_info_level_and_libraries_at_warn_level() {
        assertThat(runAndReadLog().stream().map(line -> line.replaceFirst("^[0-9:.]{12} ", "")))
                .containsExactly("INFO  attached", "WARN  another library");
    }

    @Test
    void verbose_mode_logs_debug_messages_and_stack_traces() {
        assertThat(runAndReadLog("-Dverbose=true"))
                .anyMatch(line -> line.endsWith(" DEBUG a detail"))
                .contains("java.lang.IllegalStateException: its cause");
    }

    @Test
    void a_logback_xml_on_the_class_path_overrides_the_default_logging() throws Exception {
        Files.writeString(directory.resolve("logback.xml"), CUSTOM_CONFIG);
        assertThat(runAndReadLog()).containsExactly("own a dead peer");
    }

    @Test
    void a_logback_file_named_by_a_system_property_overrides_the_default_logging() throws Exception {
        Path configFile = Files.writeString(directory.resolve("named.xml"), CUSTOM_CONFIG);
        assertThat(runAndReadLog("-Dlogback.configurationFile=" + configFile)).containsExactly("own a dead peer");
    }

    @Test
    void the_log_provider_applies_the_default_format_and_levels() {
        assertThat(runAndReadLog("-DinstallProvider=true").stream().map(line -> line.replaceFirst("^[0-9:.]{12} ", "")))
                .containsExactly("INFO  attached", "WARN  another library");
    }

    @Test
    void the_log_provider_is_skipped_if_a_logback_file_is_configured() throws Exception {
        Path configFile = Files.writeString(directory.resolve("named.xml"), CUSTOM_CONFIG);
        assertThat(runAndReadLog("-DinstallProvider=true", "-Dlogback.configurationFile=" + configFile))
                .containsExactly("own a dead peer");
    }

    private List<String> runAndReadLog(String... jvmOptions) {
        List<String> command = new ArrayList<>(List.of(System.getProperty("java.home") + "/bin/java"));
        command.addAll(List.of("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")); // for a faster start
        command.addAll(List.of(jvmOptions));
        command.addAll(
                List.of("-cp", directory + ":" + System.getProperty("java.class.path"), LogEmitter.class.getName()));
        return Run.command(command.toArray(String[]::new)).lines().toList();
    }

    static final class LogEmitter {

        public static void main(String[] arguments) {
            if (Boolean.getBoolean("installProvider")) {
                LogProvider.install();
            }
            if (Boolean.getBoolean("verbose")) {
                LogSetup.enableVerbose();
            }
            LoggerFactory.getLogger("io.weir.Any").debug("a detail", new IllegalStateException("its cause"));
            LoggerFactory.getLogger("io.weir.Any").info("attached", new IllegalStateException("hidden"));
            LoggerFactory.getLogger("io.scalecube.Any").error("a dead peer");
            LoggerFactory.getLogger("org.eclipse.jetty.Any").warn("no HTTP");
            LoggerFactory.getLogger("org.example.Any").info("all is well");
            LoggerFactory.getLogger("org.example.Any").warn("another library");
        }
    }
}
