using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>SQL Server's driver finds its providers for Entra ID by the name of their assembly.</summary>
public sealed class EntraIdTests
{
    [Theory]
    [InlineData("client", "caspaxos-cli")]
    [InlineData("silo", "caspaxos-silo")]
    public void A_program_has_the_providers_without_the_library_of_the_sign_in_dialog(string folder, string name)
    {
        var output = Checkout.PathOf(folder, "bin", "Release", "net11.0", $"{name}.deps.json");

        var libraries = File.ReadAllText(output);

        Assert.Contains("/Microsoft.Data.SqlClient.Extensions.Azure.dll", libraries);
        Assert.DoesNotMatch("NativeInterop.dll|msalruntime", libraries);
    }
}
