package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KeyringTest {

    private static final String HEX = "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff";
    private static final String BASE64 = "ABEiM0RVZneImaq7zN3u/wARIjNEVWZ3iJmqu8zd7v8=";
    private static final String OTHER_KEY = "ff".repeat(32);

    @TempDir
    Path directory;

    private Path file(String permissions, String text) throws IOException {
        Path file = Files.writeString(directory.resolve("keyring"), text);
        return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString(permissions));
    }

    /** The node ignores errors of the warm-up, so only this test would notice one. */
    @Test
    void cryptography_warm_up_does_not_throw() {
        assertThatCode(Keyring::warmUpCryptography).doesNotThrowAnyException();
    }

    @Test
    void a_keyring_has_one_hex_or_base64_key_per_line_and_allows_comments() throws IOException {
        Keyring keyring =
                Keyring.read(file("rw-r-----", "# since March\n\n" + OTHER_KEY + "  # seals\r\n" + HEX + "\n"));
        assertThat(keyring.keys().stream().map(ClusterKey::id))
                .containsExactly(
                        Keyring.parse("", OTHER_KEY).keys().getFirst().id(),
                        Keyring.parse("", BASE64).keys().getFirst().id());
        assertThat(keyring).hasToString("2 keys");
    }

    @ParameterizedTest
    @CsvSource({"-_-_-_-_-_-_-_-_-_-_-_-_-_-_-_-_-_-_-_-_-_8=", "-_-_-_-_-_-_-_-_-_-_-_-_-_-_-_-_-_-_-_-_-_8"})
    void a_key_may_be_written_in_url_safe_base64(String key) {
        assertThat(Keyring.parse("", key).ids())
                .isEqualTo(Keyring.parse("", "fbffbf".repeat(10) + "fbff").ids());
    }

    @Test
    void key_ids_do_not_reveal_the_keys() {
        Keyring keyring = Keyring.parse("", OTHER_KEY + "\n" + HEX);
        assertThat(keyring.ids())
                .hasValueSatisfying(names -> assertThat(names)
                        .matches("[0-9a-f]{16}, [0-9a-f]{16}")
                        .doesNotContain("ff".repeat(4), "00112233"));
        assertThat(Keyring.parse("", BASE64).ids().orElseThrow())
                .isEqualTo(keyring.ids().orElseThrow().split(", ")[1]);
        assertThat(Keyring.none().ids()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"rw-r--r--", "rw----r--", "rw-----w-", "rwxrwx--x"})
    void a_keyring_file_that_all_users_can_access_is_refused(String permissions) throws IOException {
        Path file = file(permissions, HEX);
        assertThatThrownBy(() -> Keyring.read(file))
                .isInstanceOf(IllegalStateException.class)
                .hasMessage("the keyring " + file + " is open to everyone: chmod o= " + file);
    }

    @Test
    void the_error_for_a_missing_keyring_file_explains_how_to_create_one() {
        Path file = directory.resolve("none");
        assertThatThrownBy(() -> Keyring.read(file))
                .hasMessageContainingAll(file.toString(), "openssl rand -base64 32");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "'# nothing'|holds no key",
                "password|line 1: no key",
                "0011|line 1: no key",
                "'\n" + HEX + "00'|line 2: no key",
                "'" + HEX + "\n" + BASE64 + "'|line 2: duplicate key"
            })
    void the_error_for_an_invalid_keyring_names_the_line_but_does_not_quote_it(String text, String expectedMessage) {
        assertThatThrownBy(() -> Keyring.parse("the keyring F", text))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageStartingWith("the keyring F")
                .hasMessageContaining(expectedMessage)
                .hasMessageNotContainingAny("password", HEX);
    }

    @Test
    void more_than_eight_keys_are_refused() {
        String nineKeys =
                IntStream.range(0, 9).mapToObj(i -> ("0" + i).repeat(32)).collect(Collectors.joining("\n"));
        assertThatThrownBy(() -> Keyring.parse("F", nineKeys)).hasMessageContaining("holds 9 keys, at most 8");
    }
}
