package io.weir.cli;

import ch.qos.logback.classic.ClassicConstants;
import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.Configurator;
import ch.qos.logback.classic.spi.ConfiguratorRank;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.encoder.LayoutWrappingEncoder;
import ch.qos.logback.core.spi.ContextAwareBase;
import ch.qos.logback.core.util.Loader;
import java.util.stream.Stream;

/**
 * Configures Logback to write to stderr, which systemd connects to the journal. This is done in code because parsing a
 * logback.xml would take a tenth of a node's start time. A program that embeds Weir keeps its own Logback
 * configuration.
 */
@ConfiguratorRank(ConfiguratorRank.CUSTOM_LOW_PRIORITY)
public final class LogSetup extends ContextAwareBase implements Configurator {

    private static final String LEVEL = "weir.log.level";
    private static final String EXCEPTIONS = "weir.log.exceptions";

    /** Must be called before the first logger is created. */
    public static void enableVerbose() {
        System.setProperty(LEVEL, "DEBUG");
        System.setProperty(EXCEPTIONS, "true");
    }

    @Override
    public ExecutionStatus configure(LoggerContext context) {
        if (hasFile()) {
            return ExecutionStatus.INVOKE_NEXT_IF_ANY;
        }
        applyDefaults(context);
        return ExecutionStatus.DO_NOT_INVOKE_NEXT_IF_ANY;
    }

    static void applyDefaults(LoggerContext context) {
        Logger root = context.getLogger(Logger.ROOT_LOGGER_NAME);
        root.setLevel(Level.WARN);
        root.addAppender(stderr(context));
        context.getLogger("io.weir").setLevel(Level.toLevel(System.getProperty(LEVEL), Level.INFO));
        // Silence Javalin, because Weir logs its own one-line message if Javalin fails to start.
        context.getLogger("io.javalin.Javalin").setLevel(Level.OFF);
        // Hide Jetty's warnings, because it logs one for each malformed HTTP request.
        context.getLogger("org.eclipse.jetty").setLevel(Level.ERROR);
        // Silence ScaleCube, which logs several lines a second per dead node. Weir logs membership changes itself.
        context.getLogger("io.scalecube").setLevel(Level.OFF);
    }

    private boolean hasFile() {
        return System.getProperty(ClassicConstants.CONFIG_FILE_PROPERTY) != null
                || Stream.of(ClassicConstants.TEST_AUTOCONFIG_FILE, ClassicConstants.AUTOCONFIG_FILE)
                        .anyMatch(name -> Loader.getClassLoaderOfObject(this).getResource(name) != null);
    }

    private static ConsoleAppender<ILoggingEvent> stderr(LoggerContext context) {
        LayoutWrappingEncoder<ILoggingEvent> encoder = new LayoutWrappingEncoder<>();
        encoder.setContext(context);
        encoder.setLayout(new LogLines(System.getProperty(EXCEPTIONS) != null));
        encoder.start();
        ConsoleAppender<ILoggingEvent> stderr = new ConsoleAppender<>();
        stderr.setContext(context);
        stderr.setName("stderr");
        stderr.setTarget("System.err");
        stderr.setEncoder(encoder);
        stderr.start();
        return stderr;
    }
}
