using Microsoft.EntityFrameworkCore;

namespace Bank;

/// <summary>One event of one account, as the view has it.</summary>
public sealed record BookingRow(string Owner, int Number, long Amount);

/// <summary>The view of all accounts. Each silo keeps it in a file of its own.</summary>
public sealed class BankDb(DbContextOptions<BankDb> options) : DbContext(options)
{
    /// <summary>The bookings of all accounts.</summary>
    public DbSet<BookingRow> Bookings => Set<BookingRow>();

    /// <inheritdoc/>
    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.AddCasPaxos(typeof(BookingRow)).Entity<BookingRow>().HasKey(row => new { row.Owner, row.Number });
}
