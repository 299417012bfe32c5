using CasPaxos.Orleans.Admin;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Sqlite;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>A path means what a shell would make of it, unless data lies under its very text.</summary>
public sealed class PathTextTests : IDisposable
{
    private static readonly string Home = Environment.GetFolderPath(
        Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify);

    private readonly TemporaryFolder _folder = new("caspaxos-paths-");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("~/none/x")]
    [InlineData(@"~\none\x")]
    [InlineData("\"~/none/x\"\r\n")]
    [InlineData("$HOME/none/x")]
    [InlineData("${HOME}/none/x")]
    [InlineData("%USERPROFILE%/none/x")]
    [InlineData(@"%UserProfile%\none\x")]
    [InlineData(@"$env:USERPROFILE\none\x")]
    [InlineData("~USER/none/x")]
    public void Each_name_of_the_home_folder_is_expanded(string text)
    {
        var path = PathText.Read(text.Replace("~USER", $"~{Environment.UserName}"));

        Assert.Equal(Path.Combine(Home, "none", "x"), path);
        Assert.Null(PathText.FindDoubt("Setting", path));
    }

    [Theory]
    [InlineData("~nobody-at-all/x", "'~nobody-at-all'")]
    [InlineData("$CASPAXOS_UNSET/x", "'$CASPAXOS_UNSET'")]
    [InlineData("/data/${HOME}/x", "'${HOME}'")]
    [InlineData(@"%CASPAXOS_UNSET%\x", "'%CASPAXOS_UNSET%'")]
    [InlineData("/app/~/x", "'~'")]
    [InlineData("/data/a~1/50%/c$", null)]
    [InlineData("https://host.example/c/~x?sig=secret", null)]
    public void Anything_else_stays_and_gets_a_warning_if_it_looks_unexpanded(string text, string? named)
    {
        Assert.Equal(text, PathText.Read(text));
        Assert.Equal(named, PathText.FindDoubt("Setting", text)?.Split("has the name ")[1].Split(". ")[0]);
    }

    [Theory]
    [InlineData("~/none", "~/none")]
    [InlineData("'$HOME/none' ", "$HOME/none")]
    [InlineData("~", "~")]
    [InlineData("data ", "data ")]
    public void Data_under_the_very_text_is_found(string text, string folder)
    {
        Directory.CreateDirectory(_folder.PathOf(folder));
        File.WriteAllText(_folder.PathOf($"{folder}/registers.db"), "");

        Assert.Equal(folder, PathText.Read(text, from: _folder.PathOf()));
        Assert.Contains("data may be there", PathText.FindDoubt("Setting", folder));
    }

    [Fact]
    public void Nobody_is_told_to_move_files_over_other_data()
    {
        var quoted = $"'{_folder.PathOf()}'";
        Assert.Contains("move the files there", PathText.FindDoubt("Setting", quoted));

        File.WriteAllText(_folder.PathOf("registers.db"), "");
        Assert.EndsWith("Write the full path of the right one.", PathText.FindDoubt("Setting", quoted));
    }

    [Fact]
    public void An_empty_folder_does_not_hide_the_one_that_was_meant()
    {
        Directory.CreateDirectory(_folder.PathOf("data "));
        Assert.Equal("data ", PathText.Read("data ", from: _folder.PathOf()));

        Directory.CreateDirectory(_folder.PathOf("data"));
        Assert.Equal("data", PathText.Read("data ", from: _folder.PathOf()));
    }

    [Fact]
    public void Noise_is_read_without_an_error_and_a_plain_path_never_changes()
    {
        string[] pieces = ["~", "$", "%", "{", "}", "HOME", "env:", "/", "\\", " ", "'", "x", ":", "\0"];
        var random = new Random(1);
        for (var round = 0; round < 10_000; round++)
        {
            var noise = string.Concat(random.GetItems(pieces, random.Next(7)));

            PathText.FindDoubt("Setting", PathText.Read(noise));
            Assert.Equal($"/none/{noise}x", PathText.Read($"/none/{noise}x"));
        }
    }

    [Fact]
    public void The_libraries_read_their_paths_in_this_way() => Assert.All(
        [
            new SqliteAcceptorOptions { Path = "~/none" }.Path, new BackupSource("~/none").Location,
            new BackupSource("x") { KeyFile = "~/none" }.KeyFile, new UndoRequest { SaveTo = "~/none" }.SaveTo,
        ],
        static path => Assert.Equal(Path.Combine(Home, "none"), path));

    [Theory]
    [InlineData("sql 'select 1' --from=~/file-missing", "")]
    [InlineData("check backup '$PLACE/file-missing'", "")]
    [InlineData("check backup '~'", "CASPAXOS_BACKUP_KEY_FILE='~/file'")]
    [InlineData("salvage ~/out --from=~/file", "")]
    [InlineData("salvage ~/out", "CASPAXOS_SALVAGE_FROM='~/file'")]
    [InlineData("status", "CASPAXOS_CONTEXT='~/file'")]
    public async Task The_command_line_reads_its_paths_in_this_way(string command, string variable)
    {
        var home = _folder.PathOf();
        await File.WriteAllTextAsync(_folder.PathOf("file"), "wrong");

        var result = await CliProcess.ShellAsync($"HOME={home} PLACE={home} {variable} \"$@\" {command}");

        Assert.Contains($"{home}/file", result.Errors);
    }

    [Theory]
    [InlineData("check backup '~/file'", "<FILE>")]
    [InlineData("sql 'select 1' '--from=~/file'", "--from")]
    public async Task The_command_line_warns_if_a_folder_named_tilde_hides_the_meant_file(string command, string name)
    {
        var home = _folder.PathOf();
        await File.WriteAllTextAsync(_folder.PathOf("file"), "meant");
        await File.WriteAllTextAsync($"{Directory.CreateDirectory(_folder.PathOf("~"))}/file", "stale");

        var result = await CliProcess.ShellAsync($"cd {home} && HOME={home} \"$@\" {command}");

        Assert.Contains($"Warning: {name} is taken exactly as it is written, '~/file'", result.Errors);
        Assert.Contains($"'{home}/file' has data too", result.Errors);
    }
}
