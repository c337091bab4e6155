package io.weir.config.edn;

/** Builds the location of a value for error messages, such as {@code proxies[0].default-target[1].weight}. */
public final class Paths {

    private Paths() {}

    public static String key(String parent, String key) {
        return parent.isEmpty() ? key : parent + "." + key;
    }

    public static String item(String parent, int index) {
        return parent + "[" + index + "]";
    }
}
