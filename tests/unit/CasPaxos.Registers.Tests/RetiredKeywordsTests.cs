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

    [Fact]
    public void A_malformed_text_is_left_to_the_driver() =>
        Assert.Equal("Multiplexing=true;Password='a", RetiredKeywords.Remove("Multiplexing=true;Password='a"));
}
