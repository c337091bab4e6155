package io.weir.admin.views;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.admin.HttpError;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ApiJsonTest {

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '~', textBlock = """
            {"a": 1          | it ends too early; close each string and bracket (line 1, column 8)
            ["a              | it ends too early
            [1,              | it ends too early
            {"a": [1}        | expected ']' (line 1, column 9)
            {}}              | '}'
            {} {}            | send one value
            [NaN]            | 'NaN'
            [+1]             | plus sign
            [1, /* two */ 2] | JSON has no comments
            [1,\0362]        | code 30
            {"a": 1, "a": 2} | Duplicate field 'a'
            [[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[ | allowed (32)
            """)
    void json_errors_are_reported_without_parser_internals(String body, String expectedMessage) {
        assertThatThrownBy(() -> ApiJson.parse(body.getBytes(StandardCharsets.UTF_8)))
                .isInstanceOf(HttpError.class)
                .message()
                .contains(expectedMessage)
                .doesNotContain("Source", "REDACTED", "Feature", "`");
    }
}
