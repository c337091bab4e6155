package io.weir.testing;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** A headless Chromium with one window, controlled by clicks and keys over the WebDriver protocol (W3C). */
public final class Browser implements AutoCloseable {

    private static final String PROFILE_PREFIX = "weir-browser";
    private static final String ELEMENT_KEY = "element-6066-11e4-a52e-4f735466cecf";
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final long MIN_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
    private static final long MAX_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    /** Setting {@code session.restore_on_startup} to this value makes Chromium open a given list of URLs at startup. */
    private static final int OPEN_STARTUP_URLS = 4;

    /**
     * The tests disable these Chromium features to save CPU time. Some of the features preload the browser's user
     * interface. Others create a process or a frame for each page.
     */
    private static final List<String> COSTLY_FEATURES = List.of(
            "WebUIOmniboxPopup",
            "WebUIOmniboxAimPopup",
            "WebUIOmniboxFullPopup",
            "InitialWebUI",
            "WebUIReloadButton",
            "PreloadTopChromeWebUI",
            "SpareRendererForSitePerProcess",
            "BackForwardCache",
            "RenderDocument",
            "ProactivelySwapBrowsingInstance",
            "OriginKeyedProcessesByDefault",
            "PaintHolding");

    private final Chromedriver driver;
    private final String session;
    private int width;

    private Browser(Chromedriver driver, String session) {
        this.driver = driver;
        this.session = "/session/" + session;
    }

    public static Browser open(Chromedriver.Namespace namespace) {
        Leftovers.removeOrphans(PROFILE_PREFIX);
        Path profile = Path.of(System.getProperty("java.io.tmpdir"), Leftovers.ownName(PROFILE_PREFIX));
        Chromedriver driver = Chromedriver.start(namespace);
        try {
            List<String> arguments = List.of(
                    "--headless=new",
                    "--no-sandbox", // Chromium's sandbox does not work as root; only our own pages are opened
                    "--disable-gpu",
                    "--disable-dev-shm-usage",
                    "--disable-background-networking",
                    "--disable-component-update",
                    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                    "--disable-features=" + String.join(",", COSTLY_FEATURES),
                    "--disable-site-isolation-trials",
                    "--renderer-process-limit=1", // all pages reuse one process
                    "--kiosk", // no tabs or toolbar to draw
                    "--no-first-run",
                    "--force-device-scale-factor=1",
                    "--lang=en",
                    "--user-data-dir=" + profile);
            // Start on an empty page. Chromium's "New Tab" page takes about two seconds of CPU time to load.
            Map<String, Object> preferences = Map.of(
                    "session.restore_on_startup", OPEN_STARTUP_URLS, "session.startup_urls", List.of("about:blank"));
            Map<String, Object> capabilities = Map.of(
                    "browserName", "chrome",
                    "goog:chromeOptions", Map.of("args", arguments, "prefs", preferences),
                    "goog:loggingPrefs", Map.of("browser", "ALL"));
            JsonNode response = driver.call(
                    "POST", "/session", Optional.of(Map.of("capabilities", Map.of("alwaysMatch", capabilities))));
            return new Browser(driver, response.path("sessionId").asText());
        } catch (RuntimeException e) {
            driver.close();
            throw e;
        }
    }

    private JsonNode post(String path, Object body) {
        return driver.call("POST", session + path, Optional.of(body));
    }

    /** Sends a Chrome DevTools Protocol command, and returns its result. */
    private JsonNode devTools(String command, Map<String, Object> parameters) {
        return post("/goog/cdp/execute", Map.of("cmd", command, "params", parameters));
    }

    /** Sets the window size, and selects the dark or the light colour scheme. */
    public void setViewport(int width, int height, boolean dark) {
        this.width = width;
        devTools(
                "Emulation.setDeviceMetricsOverride",
                Map.of("width", width, "height", height, "deviceScaleFactor", 1, "mobile", width < 600));
        devTools(
                "Emulation.setEmulatedMedia",
                Map.of("features", List.of(Map.of("name", "prefers-color-scheme", "value", dark ? "dark" : "light"))));
    }

    /**
     * Speeds up JavaScript timers in pages opened from now on. When a timer fires early, the page's clock jumps ahead
     * to the time when it was due.
     */
    public void speedUpTimers(int factor) {
        // Do not simply make the page's clock run faster, because the page's requests could then time out.
        devTools("Page.addScriptToEvaluateOnNewDocument", Map.of("source", """
                        const now = performance.now.bind(performance);
                        const wait = window.setTimeout;
                        let skipped = 0;
                        performance.now = () => now() + skipped;
                        window.setTimeout = (work, time = 0, ...rest) => {
                          const due = performance.now() + time;
                          return wait(() => {
                            skipped += Math.max(0, due - performance.now());
                            work(...rest);
                          }, time / %d);
                        };
                        """.formatted(factor)));
    }

    public void navigate(String url) {
        post("/url", Map.of("url", url));
    }

    /** Runs JavaScript in the page, and returns the result. {@code script} is treated as a function body. */
    public JsonNode run(String script, Object... arguments) {
        return post("/execute/sync", Map.of("script", script, "args", List.of(arguments)));
    }

    /** Waits until an expression is true. */
    public void await(String description, String expression, Object... arguments) {
        long startNanos = System.nanoTime();
        while (!run("return Boolean(" + expression + ")", arguments).asBoolean()) {
            long elapsedNanos = System.nanoTime() - startNanos;
            if (elapsedNanos > TIMEOUT.toNanos()) {
                throw new AssertionError("timed out after " + TIMEOUT.toSeconds() + " s waiting until " + description
                        + "; page text: " + text("body") + " " + consoleErrors());
            }
            // Poll less often as the wait gets longer, because each call to the browser is expensive.
            LockSupport.parkNanos(Math.clamp(elapsedNanos / 3, MIN_POLL_NANOS, MAX_POLL_NANOS));
        }
    }

    /** The visible text of the first element that a selector finds; empty if there is none. */
    public String text(String selector) {
        return run(
                        "const found = document.querySelector(arguments[0]); return found?.checkVisibility() ? found.innerText : ''",
                        selector)
                .asText();
    }

    public int count(String selector) {
        return run("return document.querySelectorAll(arguments[0]).length", selector)
                .asInt();
    }

    private String find(String selector) {
        return post("/element", Map.of("using", "css selector", "value", selector))
                .path(ELEMENT_KEY)
                .asText();
    }

    public void click(String selector) {
        post("/element/" + find(selector) + "/click", Map.of());
    }

    public void type(String selector, String text) {
        post("/element/" + find(selector) + "/value", Map.of("text", text));
    }

    /** Types keys into the focused element. Special keys are given as the code points that WebDriver defines. */
    public void press(String keys) {
        List<Map<String, Object>> actions = keys.codePoints()
                .mapToObj(Character::toString)
                .flatMap(key -> Stream.of(
                        Map.<String, Object>of("type", "keyDown", "value", key),
                        Map.<String, Object>of("type", "keyUp", "value", key)))
                .toList();
        post("/actions", Map.of("actions", List.of(Map.of("type", "key", "id", "keys", "actions", actions))));
    }

    /** The errors, warnings and policy violations that the browser has logged since the last call. */
    public List<String> consoleErrors() {
        return post("/se/log", Map.of("type", "browser"))
                .valueStream()
                .filter(entry -> List.of("SEVERE", "WARNING")
                        .contains(entry.path("level").asText()))
                .map(entry -> entry.path("message").asText())
                .toList();
    }

    /** Saves a screenshot of the whole page under target/. */
    public Path saveScreenshot(String name) {
        JsonNode height = run("return document.documentElement.scrollHeight");
        Map<String, Object> clip = Map.of("x", 0, "y", 0, "width", width, "height", height.asInt(), "scale", 1);
        JsonNode screenshot = devTools(
                "Page.captureScreenshot",
                Map.of("captureBeyondViewport", true, "clip", clip, "optimizeForSpeed", true));
        Path file = Path.of("target", "dashboard", name + ".png");
        try {
            Files.createDirectories(file.getParent());
            return Files.write(
                    file, Base64.getDecoder().decode(screenshot.path("data").asText()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        driver.close();
        Leftovers.remove(Leftovers.ownName(PROFILE_PREFIX));
    }
}
