using System.Globalization;
using CasPaxos.Registers;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>Bits that flip in the tables of one of three databases (rule 21).</summary>
[Collection(SharedServer.Name)]
[Trait("Category", "Slow")]
public sealed class DamageTests(SharedServer shared)
{
    private const int Flips = 40;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Random_flips_in_one_database_change_no_read_no_listing_and_lose_no_change(int seed)
    {
        await using var one = await shared.NewAcceptorAsync();
        await using var two = await shared.NewAcceptorAsync();
        await using var three = await shared.NewAcceptorAsync();
        var configuration = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]);
        var options = new RegisterClientOptions { Timeout = TimeSpan.FromMinutes(1) };
        RegisterClient NewClient() =>
            new(configuration, [one.Acceptor, two.Acceptor, three.Acceptor], options: options);
        var random = new Random(seed);
        var key = new RegisterKey("a register");
        var writer = NewClient();
        var expected = Assert.IsType<Outcome.Applied>(await writer.PutAsync(key, Bytes(new string('x', 60))));

        for (var i = 0; i < Flips; i++)
        {
            var flip = NextFlip(random);
            await two.ExecuteAsync($"UPDATE caspaxos.register SET {flip}");
            var context = $"seed {seed}, flip {i}: {flip}";
            var reader = NewClient();

            var read = Assert.IsType<Outcome.Applied>(await reader.GetAsync(key));
            var page = await reader.ListAsync("");
            Assert.True(read.ETag == expected.ETag, context);
            Assert.True(read.Current.Payload.Span.SequenceEqual(expected.Current.Payload.Span), context);
            Assert.True(page.Registers.Select(register => register.ETag).SequenceEqual([expected.ETag]), context);
            if (i % 4 == 3)
            {
                // Either the proposer changes it that has written before, or one without any memory of it.
                var change = await (i % 8 == 7 ? writer : reader).AppendAsync(key, Bytes("+"));
                var applied = Assert.IsType<Outcome.Applied>(change);
                Assert.True(applied.ETag.Version == expected.ETag.Version + 1, context);
                expected = applied;
            }
        }
    }

    /// <summary>Flips a bit of the value, of the accepted ballot or of the promise.</summary>
    private static string NextFlip(Random random)
    {
        var bit = 1L << random.Next(63);
        FormattableString sql = random.Next(10) switch
        {
            0 => $"accepted_counter = accepted_counter # {bit}",
            1 => $"promised_counter = promised_counter # {bit}",
            2 => $"accepted_proposer = '{new Guid(random.Next(), 0, 0, new byte[8])}'",
            3 => $"value = substring(value FROM 1 FOR {random.Next(80)})",
            var other => $"""
                value = CASE WHEN octet_length(value) > 0 -- A slot that lags may have only a promise.
                    THEN set_byte(value, {random.Next(4096)} % octet_length(value), {random.Next(256)}) ELSE value END
                """,
        };
        return sql.ToString(CultureInfo.InvariantCulture);
    }
}
