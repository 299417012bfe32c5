using System.Data.Common;
using CasPaxos.Registers.Databases;

namespace CasPaxos.Registers.Tests;

public sealed class RetiredKeywordsTests
{
    private static readonly string[] Pieces = ["a", " ", ";", "=", "'", "\"", "ä", "Multiplexing=true"];

    private static readonly string[] Retired =
        ["Multiplexing=true", " multiplexing = False", "Write Coalescing Buffer Threshold Bytes=1"];

    [Fact]
    public void Any_password_survives_the_removal()
    {
        var random = new Random(1);
        for (var round = 0; round < 2000; round++)
        {
            var password = string.Concat(random.GetItems(Pieces, random.Next(1, 8)));
            var kept = new DbConnectionStringBuilder { ["Host"] = "db0", ["Password"] = password }.ConnectionString;
            var retired = Retired[random.Next(Retired.Length)];

            var result = new DbConnectionStringBuilder
            {
                ConnectionString = RetiredKeywords.Remove(round % 2 == 0 ? $"{retired};{kept}" : $"{kept};{retired}"),
            };

            Assert.Equal(["host", "password"], result.Keys.Cast<string>());
            Assert.Equal(password, result["password"]);
            Assert.Equal(kept, RetiredKeywords.Remove(kept));
        }
    }

    [Theory]
    [InlineData("Multiplexing=true;Host=db0;Port=none", "Host=db0;Port=none")]
    [InlineData("Host=db0; MULTIPLEXING = 'true';WriteCoalescingBufferThresholdBytes=1;Port=1", "Host=db0;Port=1")]
    [InlineData("Password='a;Multiplexing=b;';Multiplexing=true", "password=\"a;Multiplexing=b;\"")]
    public void The_rest_stays_as_it_was_typed_unless_that_would_change_a_value(string text, string expected) =>
        Assert.Equal(expected, RetiredKeywords.Remove(text));

    [Fact]
    public void A_malformed_text_is_left_to_the_driver() =>
        Assert.Equal("Multiplexing=true;Password='a", RetiredKeywords.Remove("Multiplexing=true;Password='a"));
}
