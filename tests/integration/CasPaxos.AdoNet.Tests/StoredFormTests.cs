using System.Text;
using System.Text.RegularExpressions;
using CasPaxos.Acceptors;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests;

/// <summary>Format 1 of the head and of a register's ballots, and what a process keeps of them in memory.</summary>
public sealed class StoredFormTests(MariaDb server) : IClassFixture<MariaDb>
{
    private static readonly string Dump = File.ReadAllText(
        Checkout.PathOf("tests/integration/CasPaxos.Migration.Tests/Samples/adonet-format-1/mariadb.dump"));

    private static readonly string HeadOfFormat1 = Encoding.UTF8.GetString(
        Convert.FromHexString(Regex.Match(Dump, "INTO `caspaxos_head` .*,0x([0-9A-F]+)").Groups[1].Value));

    [Fact]
    public async Task The_tables_of_format_1_open_and_take_changes()
    {
        await using var scope = new TestScope();
        var database = await server.NewDatabaseAsync();
        await server.Server.ExecuteAsync(Dump, DatabaseServer.NameOf(database));
        var cluster = await scope.OpenAsync(database);
        var registers = new RegisterClient(cluster.Configuration, [cluster.AcceptorOf()], null, PatientOptions.Client);

        var visits = await registers.Register<long>(new RegisterKey("visits")).UpdateAsync(seen => seen.Value + 1);
        var listed = await registers.ListAsync(new ListQuery(""));

        Assert.Equal(2, visits.Value);
        Assert.Equal(["greeting", "visits"], listed.Registers.Select(static one => one.Key.Text));
    }

    [Theory]
    [InlineData("\"format\":1", "\"format\":2", "format 2")]
    [InlineData("\"floorCounter\":0,", "", "cannot be read")]
    [InlineData("\"server_id 1\"", "null", "cannot be read")]
    [InlineData("null}", "", "cannot be read")]
    public void A_head_that_is_not_understood_is_refused(string old, string changed, string reason) => Assert.Contains(
        reason,
        Assert.Throws<InvalidDataException>(
            () => HeadCodec.Decode(Encoding.UTF8.GetBytes(HeadOfFormat1.Replace(old, changed)))).Message);

    [Fact]
    public void The_ballots_of_format_1_keep_their_bytes() => Assert.Equal(
        "0000000000000002" + new string('2', 32) + "0000000000000001" + new string('1', 32) + "00000001" + "76",
        Convert.ToHexString(RowCodec.Encode(new("a"), new(B(2, P2), B(1), Bytes("v"))))[8..]);

    [Fact]
    public void Ballots_come_back_as_they_were_and_any_flipped_bit_or_other_key_loses_the_row()
    {
        var (random, key) = (new Random(7), new RegisterKey("a"));
        for (var i = 0; i < 2_000; i++)
        {
            var value = new byte[random.Next(100)];
            random.NextBytes(value);
            var row = new AcceptorRow(B(random.NextInt64(), P2), B(random.NextInt64()), value);
            var ballots = RowCodec.Encode(key, row);

            Assert.Equal(Text(row), Text(RowCodec.Decode(key, 1, ballots, value).Row));
            Assert.Equal(value.Length, RowCodec.Decode(key, 1, ballots, record: null).Bytes);
            Assert.Same(AcceptorRow.Lost, RowCodec.Decode(new("b"), 1, ballots, value).Row);
            Assert.Same(AcceptorRow.Lost, RowCodec.Decode(key, 1, ballots[..random.Next(ballots.Length)], value).Row);
            ballots[random.Next(ballots.Length)] ^= (byte)(1 << random.Next(8));
            Assert.Same(AcceptorRow.Lost, RowCodec.Decode(key, 1, ballots, value).Row);
        }
    }

    [Fact]
    public void The_memory_of_rows_does_not_grow_with_the_data_and_keeps_the_latest()
    {
        var (durable, head) = (new DurableRows(), new Head(1, 1, new(P1.Value, new(P2.Value))));
        var row = new AcceptorRow(B(1), B(1), default);

        durable.Add(head, Enumerable.Range(0, 300_000).Select(i => new StoredRow(new($"k{i}"), 1, row)));

        Assert.InRange(durable.Count, 20_000, 55_000);
        Assert.NotNull(durable.Guess(new AcceptorCall[] { AcceptCall("k299999", B(2), "v") }));
    }
}
