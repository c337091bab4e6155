package io.weir.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests which addresses of a host name are used after a series of DNS answers.
 *
 * <p>In the table, commas separate the answers, and each number is an address. For example, {@code 1 2, 2, -} means
 * three answers: addresses 1 and 2, then only address 2, then no address.
 *
 * <p>A DNS answer may list only some of a name's addresses. The test marks an answer as complete if its first address
 * is 0.
 */
class NamedAddressesTest {

    @ParameterizedTest(name = "{0}")
    @CsvSource(
            delimiter = '|',
            value = {
                "an answer is used as it is                    | 1 2                     | 1 2   | ''",
                "an address missing once stays in use          | 1 2, 2                  | 1 2   | ''",
                "an address missing twice is only remembered   | 1 2, 2, 2               | 2     | 1",
                "rotating partial answers keep all addresses   | 1 2, 2 3, 1 2, 2 3, 1 2 | 1 2 3 | ''",
                "new addresses replace the old ones at once    | 1 2, 3                  | 3     | 1 2",
                "a partial answer restores no replaced address | 1 2, 3, 3 4             | 3 4   | 1 2",
                "a family without addresses has none at once   | 1 2, -                  | ''    | 1 2",
                "a returning address is used at once           | 1 2, 2, 2, 2, 1 2       | 1 2   | ''",
                "a whole answer applies at once                | 1 2, 0 2                | 0 2   | 1",
                "ten answers without it are remembered         | 1 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2    | 2 | 1",
                "after eleven it is forgotten                  | 1 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2 | 2 | ''"
            })
    void the_addresses_of_a_host_name_come_from_its_last_few_dns_answers(
            String description, String answers, String used, String former) {
        NamedAddresses addresses = NamedAddresses.NONE;
        for (String answer : answers.split(", ")) {
            addresses =
                    addresses.withAnswer(answer.equals("-") ? List.of() : addresses(answer), answer.startsWith("0 "));
        }
        assertThat(text(addresses.used())).as(description).isEqualTo(used);
        assertThat(text(addresses.former())).as(description).isEqualTo(former);
    }

    private static List<IpAddress> addresses(String answer) {
        return Stream.of(answer.split(" "))
                .map(lastOctet -> IpAddress.parse("10.0.0." + lastOctet))
                .toList();
    }

    private static String text(List<IpAddress> addresses) {
        return addresses.stream().map(address -> "" + address.low() % 256).collect(Collectors.joining(" "));
    }
}
