using System.Data.Common;
using System.Net;

namespace CasPaxos.Registers.Databases;

/// <summary>Judges by its settings whether a connection to a database may cross a network unencrypted.</summary>
internal static class DatabaseTls
{
    /// <summary>
    /// True unless the server is on this machine, or the settings demand TLS. The default of PostgreSQL and MySQL only
    /// prefers it, and goes on without it if the server, or somebody in between, declines.
    /// </summary>
    public static bool IsLacking(string connectionString, bool encryptsByDefault = false)
    {
        var settings = new DbConnectionStringBuilder { ConnectionString = connectionString };
        var isDemanded = Read("ENCRYPT") is { } encrypt
            ? encrypt is not ("FALSE" or "NO" or "OPTIONAL")
            : encryptsByDefault || Read("SSLMODE") is "REQUIRE" or "REQUIRED" or "VERIFYCA" or "VERIFYFULL";
        return !isDemanded && !IsLocal(Read("HOST") ?? Read("SERVER") ?? Read("DATASOURCE") ?? "");

        string? Read(string keyword) => settings.Keys.Cast<string>()
            .Where(key => key.Replace(" ", "", StringComparison.Ordinal).Equals(
                keyword, StringComparison.OrdinalIgnoreCase))
            .Select(key => $"{settings[key]}".Trim().ToUpperInvariant()).LastOrDefault();
    }

    /// <summary>A folder or an abstract name is a socket. SQL Server adds a protocol, an instance and a port.</summary>
    private static bool IsLocal(string server)
    {
        var host = (server.StartsWith("TCP:", StringComparison.Ordinal) ? server[4..] : server).Split(',', '\\')[0];
        return host is ['/' or '@', ..] or "." or "(LOCAL)" or "(LOCALDB)"
            || host.Split(':')[0] is "LOCALHOST"
            || (IPEndPoint.TryParse(host, out var endpoint) && IPAddress.IsLoopback(endpoint.Address));
    }
}
