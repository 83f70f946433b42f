//! `pgwake doctor`, roles and schemas.

mod copied_schemas;
mod doctor;
mod doctor_decay;
mod doctor_fixes;
mod doctor_paging;
mod doctor_queues;
mod drain_rights;
mod hosted;
mod old_roles;
mod roles;
