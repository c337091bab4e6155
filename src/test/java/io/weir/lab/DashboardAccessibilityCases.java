// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static io.weir.lab.DashboardPage.TAB;
import static io.weir.lab.DashboardPage.row;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.engine.facts.Event.CircuitAction;
import io.weir.engine.facts.Event.ForceCircuit;
import io.weir.engine.facts.Event.StartDrain;
import io.weir.model.Endpoint;
import io.weir.testing.Browser;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests keyboard focus, contrast, labels and narrow screens, in the browser of {@link DashboardTest}. */
abstract class DashboardAccessibilityCases {

    private final Browser browser;
    private final DashboardPage page;

    DashboardAccessibilityCases(Browser browser, DashboardPage page) {
        this.browser = browser;
        this.page = page;
    }

    @Test
    void every_element_reached_with_the_tab_key_has_a_visible_focus_indicator() {
        page.open();
        List<String> tabStops = new ArrayList<>();
        for (int i = 0; i < 18; i++) {
            browser.press(TAB);
            JsonNode focused = browser.run("""
                    const at = document.activeElement, style = getComputedStyle(at), box = at.getBoundingClientRect();
                    return [at.id || at.innerText, parseFloat(style.outlineWidth), box.width > 0 && box.left >= 0];
                    """);
            tabStops.add(focused.get(0).asText());
            assertThat(focused.get(1).asDouble()).as(focused.toString()).isGreaterThanOrEqualTo(2);
            assertThat(focused.get(2).asBoolean()).as(focused.toString()).isTrue();
        }
        assertThat(tabStops).startsWith("Skip to the targets").contains("find", "order", "Drain", "Weight");
    }

    @Test
    void text_contrast_meets_wcag_in_light_and_dark_mode() throws IOException {
        String contrastScript = new String(
                        DashboardTest.class.getResourceAsStream("contrast.js").readAllBytes(), StandardCharsets.UTF_8)
                + "return faintTexts();";
        page.markUnhealthy("10.0.0.1:8080", "connection refused");
        page.fixture()
                .engine
                .submit(new StartDrain(Optional.empty(), Endpoint.parse("10.0.0.2:8080"), Optional.empty()))
                .join();
        page.fixture()
                .engine
                .submit(new ForceCircuit(Optional.empty(), Endpoint.parse("10.0.0.3:8080"), CircuitAction.OPEN))
                .join();
        for (boolean dark : List.of(false, true)) {
            browser.setViewport(1280, 900, dark);
            page.open();
            browser.await("the events are shown", "document.querySelector('#event-list li')");
            assertThat(browser.run(contrastScript)).as("dark: " + dark).isEmpty();
            DashboardPage.clickWhenEnabled(browser, row("10.0.0.1"), "button:first-child");
            browser.await("the dialog is open", "document.querySelector('#confirm').open");
            assertThat(browser.run(contrastScript)).as("dark: " + dark).isEmpty();
            browser.saveScreenshot(dark ? "question-dark" : "question");
        }
        assertThat(browser.run("document.querySelector('#confirm-text').style.color = '#555'; " + contrastScript))
                .as("low contrast is detected")
                .isNotEmpty();
    }

    @Test
    void the_page_has_landmarks_and_labels_and_never_scrolls_horizontally() {
        page.markUnhealthy("10.0.0.1:8080", "connection refused");
        page.open();
        browser.await("the failure is shown", "document.querySelector('#problems').innerText.includes('refused')");
        JsonNode landmarks =
                browser.run("return [...document.querySelectorAll('header, main:not([hidden]), h1, [role=table]')]"
                        + ".filter(one => one.checkVisibility()).map(one => one.tagName)");
        assertThat(landmarks.valueStream().map(JsonNode::asText))
                .containsExactly("HEADER", "H1", "MAIN", "TABLE", "TABLE", "TABLE");
        assertThat(browser.run("return [...document.querySelectorAll('input, select, button')]"
                                + ".filter(one => one.checkVisibility())"
                                + ".filter(one => !(one.labels?.length || one.innerText || one.ariaLabel)).length")
                        .asInt())
                .isZero();
        for (int width : new int[] {360, 600, 800, 1024, 1280, 1440}) {
            browser.setViewport(width, 780, false);
            browser.saveScreenshot("width-" + width);
            assertThat(browser.run("""
                            return [...document.querySelectorAll('.panel')]
                              .filter(one => one.checkVisibility())
                              .filter(one => one.scrollWidth > one.clientWidth || one.getBoundingClientRect().right > innerWidth)
                              .map(one => one.id)
                            """)).as(width + " pixels").isEmpty();
            assertThat(browser.run("return document.documentElement.scrollWidth")
                            .asInt())
                    .isLessThanOrEqualTo(width);
        }
    }
}
