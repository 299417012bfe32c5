using System.Text;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Client.Tests;

/// <summary>Queries on a backup. The commands of the manual's page run them on a cluster.</summary>
public sealed class SqlTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-sql-");
    private readonly RegisterClient _registers;
    private readonly Dictionary<string, string> _variables = [];

    public SqlTests()
    {
        var one = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]);
        _registers = new(one, [new MemoryAcceptor(one.Incarnations[0], one)], null, new() { Timeout = new(0, 1, 0) });
    }

    private string BackupPath => Path.Combine(_folder.FullName, "export");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task States_of_every_stored_form_are_rows_with_their_keys_as_a_program_writes_them()
    {
        var id = Guid.NewGuid();
        await StoreAsync(GrainIdKeyExtensions.CreateIntegerKey(10, "eu"), Order(1, 0).Encode());
        await StoreAsync(GrainIdKeyExtensions.CreateIntegerKey(-1), Order(2, 5000).Encode(packs: true));
        await StoreAsync(GrainIdKeyExtensions.CreateGuidKey(id), Order(3, 2_000_000).Encode());
        await StoreAsync(IdSpan.Create("a/b\t'"), new ExpiryMark(7, 60, 1).Attach(Order(4, 0).Encode()));
        var hashed = IdSpan.Create(new string('x', 2000));
        await StoreAsync(hashed, (Order(5, 0) with { FullName = KeyOf(hashed).FullName }).Encode());
        await StoreAsync(IdSpan.Create("cleared"), GrainStateRecord.EncodeCleared(null));
        await StoreAsync(IdSpan.Create("own"), "\u0001\0encrypted"u8.ToArray());

        var result = await QueryAsync(
            "select state ->> '$.Items[0]', coalesce(integer_key, guid_key, substr(grain_key, 1, 5)), key_extension " +
            "from STATES where grain_type = 'order' order by 1; -- all",
            "--plain");

        Assert.True(result.ExitCode == 0, result.ToString());
        Assert.Equal($"\town\t\n1\t10\teu\n2\t-1\t\n3\t{id}\t\n4\ta/b\\t'\t\n5\txxxxx\t\n", result.Text);
        Assert.Contains("does not write JSON: 1.", result.Errors);
    }

    [Fact]
    public async Task Values_are_text_or_blobs_and_a_saved_copy_is_never_overwritten()
    {
        await _registers.PutAsync(new("demo/a"), "äpfel"u8.ToArray());
        await _registers.PutAsync(new("demo/b"), new byte[] { 0, 0xAB });
        await _registers.PutAsync(new("demo/c"), default);
        await _registers.PutAsync(new("other"), default);
        var path = Path.Combine(_folder.FullName, "copy.db");

        var result = await QueryAsync("select value from registers", "--prefix", "demo/", "--json", "--save", path);
        var again = await QueryAsync("select 1", "--save", path);

        Assert.Equal("""{"columns":["value"],"rows":[["äpfel"],["00ab"],[""]]}""", result.Line);
        Assert.Equal(1, again.ExitCode);
        SQLitePCL.Batteries_V2.Init();
        using var copy = Connection.OpenCopy(path);
        Assert.Equal("text,blob,text", copy.Ask("select group_concat(typeof(value)) from registers"));
    }

    [Fact]
    public async Task An_unreadable_state_is_named_and_the_others_give_their_result()
    {
        await StoreAsync(IdSpan.Create("good"), Order(7, 0).Encode());
        await StoreAsync(IdSpan.Create("cut"), Order(2, 5000).Encode(packs: true).AsMemory(..12));

        var result = await QueryAsync("select sum(value) as total from states, json_each(state, '$.Items')");

        Assert.Equal((9, "total\n7\n"), (result.ExitCode, result.Text));
        Assert.Contains("Unreadable: grains/shop/order/cut/state", result.Errors);
    }

    [Fact]
    public async Task A_piped_table_has_entire_cells_and_needs_less_memory_than_its_rows()
    {
        _variables["DOTNET_GCHeapHardLimit"] = "0x6000000"; // 96 MiB, for 120 MB of strings.

        var result = await QueryAsync(
            "with recursive n(i) as (select 1 union all select i + 1 from n where i < 1001) " +
            "select hex(zeroblob(iif(i between 2 and 1000, 30000, 1))) as a, char(8238) || i as b from n");

        Assert.True(result.ExitCode == 0, result.Errors);
        Assert.Equal(
            [
                $"{"a".PadRight(60000)}  b", $"{"00".PadRight(60000)}  \u202e1",
                .. Enumerable.Range(2, 999).Select(row => $"{new string('0', 60000)}  \u202e{row}"),
                "00  \u202e1001", "",
            ],
            result.Text.Split('\n'),
            StringComparer.Ordinal);
    }

    [Fact]
    public async Task A_terminal_gets_shortened_cells_and_no_hidden_characters()
    {
        await QueryAsync("select 1"); // Writes the backup.

        var result = await CliProcess.OnTerminalAsync(
            "sql", "select printf('%.199c😀', 'x') as a, zeroblob(101) as b, char(8238) as c", "--from", BackupPath);

        Assert.Contains($@"{new string('x', 199)}...  {new string('0', 200)}...  \u202e", result.Text);
        Assert.Contains("--plain and --json print all", result.Text);
    }

    [Fact]
    public async Task A_message_on_a_terminal_has_no_hidden_characters_although_the_result_is_piped()
    {
        var result = await CliProcess.ShellAsync(
            """SHELL=$BASH script --quiet --command "$(printf '%q ' "$@") | cat" /dev/null""",
            "sql", "select a\u202eb from states", "--from", BackupPath);

        Assert.Contains(@"no such column: a\u202eb", result.Text);
    }

    [Theory]
    [InlineData("select state ->> 'A' from states order by 1", "3.3333333333333333333333333333 20 $")]
    [InlineData("select distinct state->>'$.A' as a from states s where a > 100 -- from", "$")]
    [InlineData("select *, json_extract(s.state, '$.A') \"a, b\" from states s order by rowid limit 1;", "$")]
    [InlineData("with t as (select * from states) select coalesce(state ->> 'A', 0) from t where key = 'a'", "$")]
    [InlineData("select 1.5 union all select state -> 'B' ->> 0 from states limit 2", "1.5 18446744073709551615")]
    [InlineData("select state ->> 'A' > 100 from states", "1 0 0")]
    [InlineData("select state ->> 'A' from states where key = 'b' union values (21)", "20 21")]
    public void A_selected_number_keeps_its_digits_and_still_compares_as_a_number(string text, string lastColumn)
    {
        const string Large = "1234567890123456.78";
        using var connection = Connection.CreateScratch("");
        connection.Execute(SqlTables.Schema + $$"""
            INSERT INTO states (key, state) VALUES ('a', '{"A":{{Large}},"B":[18446744073709551615]}'),
                ('b', '{"A":20.00}'), ('c', '{"A":3.3333333333333333333333333333}');
            """);
        using var query = new SqlQuery(connection, text);

        var values = query.Run(default).Select(row => FormattableString.Invariant($"{row[^1]}"));

        Assert.Equal(lastColumn.Replace("$", Large, StringComparison.Ordinal), string.Join(' ', values));
    }

    [Theory]
    [InlineData("", "must be a SELECT")]
    [InlineData("delete from states returning key", "must be a SELECT")]
    [InlineData("attach ':memory:' as other", "must be a SELECT")]
    [InlineData("vacuum into 'copy.db'", "must be a SELECT")]
    [InlineData("pragma journal_mode", "must be a SELECT")]
    [InlineData("select 1;; select 2", "several statements")]
    [InlineData("select 'ä'; nonsense", "several statements")]
    [InlineData("select grainkey from states", "no such column: grainkey")]
    public void Anything_but_one_valid_query_is_refused_on_the_empty_tables(string text, string reason)
    {
        using var connection = Connection.CreateScratch("");
        connection.Execute(SqlTables.Schema);

        Assert.Contains(reason, Assert.Throws<CommandFailedException>(() => new SqlQuery(connection, text)).Message);
    }

    private static GrainStateRecord Order(int item, int letters) => new(false, null, Encoding.UTF8.GetBytes(
        $$"""{"$id":"1","Items":{"$type":"List","$values":[{{item}}]},"Note":"{{new string('n', letters)}}"}"""));

    private static GrainStateKey KeyOf(IdSpan key) =>
        GrainStateKey.Of("grains", "shop", new GrainId(GrainType.Create("order"), key), "state");

    private async Task StoreAsync(IdSpan key, ReadOnlyMemory<byte> value) => Assert.IsType<Outcome.Applied>(
        await LargeValues.WriteAsync(_registers, KeyOf(key).Register, ETag.Absent, value, default));

    private async Task<CliResult> QueryAsync(params string[] arguments)
    {
        var pace = new Pace(_registers.Time);
        await using (var file = File.Create(BackupPath))
        {
            var header = await Exporter.DescribeAsync(_registers, ExportKind.Export, "", default);
            await new ExportContent(header, Exporter.ReadAsync(_registers, "", after: null, pace))
                .WriteAsync(file, pace, default);
        }

        string[] line = ["sql", .. arguments, "--from", BackupPath];
        return await (_variables.Count == 0 ? Cli.RunAsync(line) : CliProcess.RunAsync(line, variables: _variables));
    }
}
