import { Column, Entity, PrimaryColumn } from 'typeorm';

@Entity('upload')
export class Upload {
  @PrimaryColumn('text') id!: string;
  @Column('text') csv!: string;
}

/** Its first import fails. */
export class Contacts {
  readonly sizes: number[] = [];

  async import(csv: string): Promise<void> {
    if (this.sizes.push(csv.length) === 1) throw new Error('the CRM is down');
  }
}
