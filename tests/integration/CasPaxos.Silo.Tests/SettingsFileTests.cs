using System.Text;
using CasPaxos.Orleans.Testing;
using CasPaxos.Orleans.Validation;
using CasPaxos.Testing;
using Microsoft.Extensions.Configuration;

namespace CasPaxos.Silo.Tests;

/// <summary>The program names a mistake in its settings file in a line or two, without a stack trace.</summary>
public sealed class SettingsFileTests : IDisposable
{
    private const string Node = """
        "CasPaxos": { "Cluster": {
            "Nodes": [ "http://127.0.0.1:1" ], "ClusterSecrets": [ "0123456789abcdef0123456789abcdef" ] } }
        """;

    private readonly TestScope _scope = new();

    public void Dispose() => _scope.Dispose();

    [Theory]
    [InlineData("", "appsettings.json is empty")]
    [InlineData("{\r\n \"Silo\": { \"Zone\": \"zürich\" \"Name\": \"a\" } }", "line 2, column 29. Look for a missing")]
    [InlineData("{ \"Silo\": { \"Zone\": \u201Cwest\u201D } }", "column 21. Use straight double quotes")]
    [InlineData(@"{ ""Folder"": ""C:\data"" }", "Write each backslash twice")]
    [InlineData("{\u00A0\"Silo\": {} }", "invisible character U+00A0")]
    [InlineData("# silo\n{}", "Begin a comment with //")]
    [InlineData("{ \"Silo\": {", "is not valid JSON at line 1")]
    [InlineData("{\0}\0", "Save it as UTF-8")]
    [InlineData("[]", "must be an object")]
    [InlineData("{ \"Silo\": { \"Name\": \"a\", \"name\": \"b\" } }", "duplicate key 'Silo:name'")]
    public async Task A_file_that_cannot_be_read_is_a_wrong_setting_for_each_command(string text, string advice)
    {
        await File.WriteAllTextAsync(_scope.PathOf("appsettings.json"), text);

        foreach (var (exitCode, said) in await Task.WhenAll(RunAsync("init"), RunAsync("run")))
        {
            Assert.Contains(advice, said);
            Assert.Contains("appsettings.json", said);
            Assert.Equal(ExitCodes.WrongSettings, exitCode);
        }
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    public async Task A_file_with_a_byte_order_mark_comments_and_a_last_comma_is_read(string encoding)
    {
        await File.WriteAllTextAsync(
            _scope.PathOf("appsettings.json"),
            "// Zürich\r\n{ \"Silo\": { \"SiloPort\": \"zwölf\", } }\r\n",
            Encoding.GetEncoding(encoding));

        Assert.Contains("Silo:SiloPort is 'zw", (await RunAsync("init")).Said);
    }

    [Theory]
    [InlineData("\"http://127.0.0.1:1\"", "Nodes: is a single value, but must be a list")]
    [InlineData("[ null ]", "Nodes:0")]
    [InlineData("[ { \"Address\": \"http://127.0.0.1:1\" } ]", "Nodes:0")]
    public async Task Nodes_of_the_wrong_type_are_named(string nodes, string advice)
    {
        await File.WriteAllTextAsync(
            _scope.PathOf("appsettings.json"), Node.Replace("[ \"http://127.0.0.1:1\" ]", nodes).Insert(0, "{") + "}");

        foreach (var (exitCode, said) in await Task.WhenAll(RunAsync("init"), RunAsync("run")))
        {
            Assert.Contains(advice, said);
            Assert.Equal(ExitCodes.WrongSettings, exitCode);
        }
    }

    [Fact]
    public void A_single_value_for_a_section_gets_a_warning()
    {
        var options = SiloSettings.Read(new ConfigurationBuilder().AddCommandLine(["--Silo:Tls=true"]).Build());

        Assert.StartsWith("Silo:Tls is a section", Assert.Single(SettingsWarnings.Of(options)));
    }

    [Fact]
    public void A_file_that_breaks_later_keeps_its_settings_and_gets_a_warning()
    {
        File.WriteAllText(_scope.PathOf("appsettings.json"), """{ "Name": "first" }""");
        var (settings, warnings) = Load();

        File.WriteAllText(_scope.PathOf("appsettings.json"), """{ "Name": "second" """);
        settings.Reload();
        Assert.Equal("first", settings["Name"]);
        Assert.Matches("is not valid JSON.*earlier settings stay", Assert.Single(warnings));

        File.WriteAllText(_scope.PathOf("appsettings.json"), """{ "Name": "third" }""");
        settings.Reload();
        Assert.Equal("third", settings["Name"]);
    }

    [Fact]
    public async Task A_file_of_400_MB_is_refused_at_the_start_and_changes_nothing_later()
    {
        File.WriteAllText(_scope.PathOf("appsettings.json"), """{ "Name": "first" }""");
        var (settings, warnings) = Load();
        using (var file = File.OpenWrite(_scope.PathOf("appsettings.json")))
        {
            file.SetLength(400_000_000);
        }

        settings.Reload();
        var (exitCode, said) = await RunAsync("run");

        Assert.Equal("first", settings["Name"]);
        Assert.Matches("16,777,216 bytes.*earlier settings stay", Assert.Single(warnings));
        Assert.Matches("appsettings.json.*16,777,216 bytes", said);
        Assert.Equal(ExitCodes.WrongSettings, exitCode);
        Assert.Throws<SettingsException>(() => SettingsFiles.CheckSizes(_scope.PathOf()));

        // Kubernetes mounts settings as links, which are short themselves.
        File.Move(_scope.PathOf("appsettings.json"), _scope.PathOf("mounted"));
        File.CreateSymbolicLink(_scope.PathOf("appsettings.json"), "mounted");
        Assert.Throws<SettingsException>(() => SettingsFiles.CheckSizes(_scope.PathOf()));
    }

    [Theory]
    [InlineData("init --CasPaxos:Slots:0:ConnectionStringFile=db0", "Put semicolons")]
    [InlineData("init --Silo:Clustering=AdoNet --Silo:ClusteringConnectionStringFile=db0", "Put semicolons")]
    [InlineData("run --Silo:Clustering=CasPaxos --Silo:ClusteringDatabasesFile:0=db0", "Put semicolons")]
    [InlineData("run --CasPaxos:Slots:0:ConnectionString=host=127.0.0.1 password=opensesame", "password=***")]
    [InlineData("local --store postgresql://ada:opensesame@127.0.0.1:1", "ada:***@")]
    public async Task The_password_of_a_malformed_connection_string_is_not_shown(string command, string advice)
    {
        await File.WriteAllTextAsync(_scope.PathOf("db0"), "host=127.0.0.1\nport=1\npassword=opensesame\n");

        var (exitCode, said) = await RunAsync(command);

        Assert.Contains(advice, said);
        Assert.DoesNotContain("opensesame", said);
        Assert.Equal(ExitCodes.WrongSettings, exitCode);
    }

    [Fact]
    public void A_value_that_another_encoding_has_damaged_gets_a_warning()
    {
        File.WriteAllText(_scope.PathOf("appsettings.json"), """/* für */ { "Zone": "zürich" }""", Encoding.Latin1);

        Assert.Matches("Zone has a character .* Save the file as UTF-8", Assert.Single(Load().Warnings));
    }

    [Fact]
    public async Task A_value_that_only_dotnet_reads_is_named_too()
    {
        await File.WriteAllTextAsync(
            _scope.PathOf("appsettings.json"), $$"""{ {{Node}}, "Logging": { "LogLevel": { "Default": "Loud" } } }""");

        var (exitCode, said) = await RunAsync("init");

        Assert.Contains("'Loud'", said);
        Assert.NotEqual(ExitCodes.Done, exitCode);
    }

    [Theory]
    [InlineData("run --Silo:{0}=1", "there is no such setting")]
    [InlineData("init {0}", "is neither a command nor a setting")]
    [InlineData("local --store {0}", "embedded")]
    public async Task An_overlong_word_is_not_quoted_whole(string command, string advice) =>
        Assert.Contains(advice, (await RunAsync(command.Replace("{0}", new string('x', 100_000)))).Said);

    private (IConfigurationRoot Settings, List<string> Warnings) Load()
    {
        List<string> warnings = [];
        var source = new SettingsFileSource(warnings.Add) { Path = "appsettings.json" };
        return (new ConfigurationBuilder().SetBasePath(_scope.PathOf()).Add(source).Build(), warnings);
    }

    private async Task<(int ExitCode, string Said)> RunAsync(string command)
    {
        var program = _scope.AddSilo(SiloProcess.Start(
            new Dictionary<string, string>(),
            _scope.PathOf($"{Guid.NewGuid():n}.log"),
            command,
            launcher: ["env", "--chdir", _scope.PathOf()]));
        var exitCode = await program.WaitForExitAsync();
        var said = program.ReadLog();
        Assert.DoesNotContain("   at ", said);
        Assert.InRange(said.Length, 1, 1000);
        return (exitCode, said);
    }
}
