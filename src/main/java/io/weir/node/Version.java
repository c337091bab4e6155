package io.weir.node;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import picocli.CommandLine.IVersionProvider;

public final class Version implements IVersionProvider {

    /** Returns the version, such as {@code 1.0.0}. Debian packages of development builds append the commit time. */
    public static String text() {
        return Objects.requireNonNullElseGet(System.getProperty("weir.package.version"), Version::buildVersion);
    }

    private static String buildVersion() {
        try (InputStream resource = Version.class.getResourceAsStream("/io/weir/version")) {
            return resource == null
                    ? "unknown"
                    : new String(resource.readAllBytes(), StandardCharsets.US_ASCII).strip();
        } catch (IOException e) {
            return "unknown";
        }
    }

    @Override
    public String[] getVersion() {
        return new String[] {"weir " + text()};
    }
}
