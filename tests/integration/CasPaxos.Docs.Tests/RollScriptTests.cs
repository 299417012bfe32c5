using System.Runtime.Versioning;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>
/// Runs deploy/roll.sh against a stand-in for kubectl in Git Bash: its lines end with CRLF, and an argument that begins
/// with a slash becomes a path of Windows, unless a variable exempts it.
/// </summary>
[UnsupportedOSPlatform("windows")]
public sealed class RollScriptTests
{
    private const string Kubectl =
        """
        #!/usr/bin/env bash
        cd "$(dirname "$0")"
        if [[ $3 == /* && (-z $MSYS2_ARG_CONV_EXCL || $3 != "${MSYS2_ARG_CONV_EXCL%%;*}"*) ]]; then
          echo "Error from server (NotFound): C:/Program Files/Git$3" >&2; exit 1
        fi
        case "$*" in
          *"$REFUSED"*) echo "Error from server (Forbidden)" >&2; exit 1;;
          "get statefulset"*) printf 'shop 1 2 2 new\r\n';;
          "get pods"*) printf 'caspaxos-0,%s,True,,id-0\r\n' "$(cat revision 2>/dev/null || echo old)";;
          "get --raw /api/v1/namespaces/shop/pods/http:caspaxos-0:8080/proxy/health/may-stop") echo Healthy;;
          "create --raw /api/v1/namespaces/shop/pods/caspaxos-0/eviction -f -") grep -q '"id-0"' && echo new >revision;;
          *) exit 1;;
        esac
        """;

    [Fact]
    public async Task It_replaces_a_pod_in_Git_Bash()
    {
        var (succeeded, printed) = await RollAsync(refused: "nothing", patience: 60);

        Assert.True(succeeded, printed);
        Assert.Contains("Replacing caspaxos-0.", printed);
    }

    [Theory]
    [InlineData("statefulset")]
    [InlineData("get pods")]
    [InlineData("may-stop")]
    [InlineData("eviction")]
    public async Task It_shows_the_error_of_kubectl(string refused)
    {
        var (succeeded, printed) = await RollAsync(refused, patience: 0);

        Assert.False(succeeded, printed);
        Assert.Contains("Error from server (Forbidden)", printed);
    }

    private static async Task<(bool Succeeded, string Output)> RollAsync(string refused, int patience)
    {
        using var folder = new TemporaryFolder("caspaxos-roll-");
        await File.WriteAllTextAsync(folder.PathOf("kubectl"), Kubectl);
        File.SetUnixFileMode(folder.PathOf("kubectl"), UnixFileMode.UserRead | UnixFileMode.UserExecute);
        var start = Processes.Command(Checkout.PathOf("deploy", "roll.sh"));
        start.Environment["PATH"] = $"{folder.PathOf()}:{Environment.GetEnvironmentVariable("PATH")}";
        (start.Environment["REFUSED"], start.Environment["PATIENCE_SECONDS"]) = (refused, $"{patience}");
        return await Processes.TryRunAsync(start);
    }
}
